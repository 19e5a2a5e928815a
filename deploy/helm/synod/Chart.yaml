apiVersion: v2
name: synod
description: A standalone Synod cluster, or an application that embeds Synod
type: application
version: 0.9.0
appVersion: 0.9.0
kubeVersion: ">=1.25.0-0"
