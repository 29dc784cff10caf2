apiVersion: v2
name: naru
description: A replicated MQTT broker for vehicle and IoT fleets
type: application
version: 0.6.0
appVersion: "0.6.0"
kubeVersion: ">=1.27.0-0"
