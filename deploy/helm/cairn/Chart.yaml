apiVersion: v2
name: cairn
description: Service discovery and configuration, compatible with etcd v3
version: 0.1.0
appVersion: "0.1.0"
kubeVersion: ">=1.25.0-0"
