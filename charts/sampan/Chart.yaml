apiVersion: v2
name: sampan
description: An OCI registry, P2P image distribution and a replicated key-value store
type: application
version: 0.7.0
appVersion: "0.7.0"
kubeVersion: ">=1.30.0-0"
keywords: [registry, oci, p2p, key-value]
