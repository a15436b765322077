apiVersion: v2
name: kvorum
description: A distributed, strongly consistent key-value store with etcd's API
type: application
kubeVersion: ">=1.25.0-0"
keywords: [etcd, raft, key-value]
# `npm version` copies both from package.json.
version: 0.12.0
appVersion: 0.12.0
