"""Keeps one Paho client connected for each name, and prints each refusal."""

import sys

import paho.mqtt.client as mqtt


def on_connect(client, name, _flags, code):
    if code == 0:
        client.subscribe([("own/" + name, 0), ("news", 0)])
    else:
        sys.stdout.write(f"{name} {mqtt.connack_string(code)}\n")


port, password, *names = sys.argv[1:]
for name in names:
    client = mqtt.Client(name, userdata=name)
    client.username_pw_set(name, password)
    client.on_connect = on_connect
    client.connect("127.0.0.1", int(port))
    client.loop_start()
sys.stdin.read()
