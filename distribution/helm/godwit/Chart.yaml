apiVersion: v2
name: godwit
description: An MQTT 5.0 broker that keeps what it has acknowledged
type: application
version: 0.8.1
appVersion: "0.8.1"
kubeVersion: ">=1.25.0-0"
