apiVersion: v2
name: godwit
description: An MQTT 5.0 broker that keeps what it has acknowledged
type: application
version: 0.10.0
appVersion: "0.10.0"
kubeVersion: ">=1.25.0-0"
