apiVersion: v2
name: rejoin
description: A replicated store for the state of AI agents. Every node accepts writes.
type: application
version: 0.4.0
appVersion: 0.4.0
kubeVersion: ">=1.27.0-0"
keywords: [crdt, database, agents, multi-region]
