"""Drives paho-mqtt 2 (MQTT 3.1.1). clients.test.ts describes the input and output."""
import sys
from urllib.parse import urlparse

import paho.mqtt.client as mqtt

url = urlparse(sys.argv[1])
client = mqtt.Client(mqtt.CallbackAPIVersion.VERSION2)
client.will_set("will", "gone", 1)
if url.scheme == "mqtts":
    client.tls_set()
client.on_connect = lambda *_: client.subscribe("down", 2)
client.on_subscribe = lambda *_: print("ready")
client.on_message = lambda _, __, message: print("message", message.qos, message.payload.decode())
client.connect(url.hostname, url.port)
client.loop_start()
for line in sys.stdin:
    qos, count = map(int, line.split())
    for pending in [client.publish("up", str(i), qos) for i in range(count)]:
        pending.wait_for_publish()
    print("published")
