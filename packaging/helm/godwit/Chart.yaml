apiVersion: v2
name: godwit
description: A cluster of Godwit, the S3 object store that reaches from the device to the cloud
type: application
version: 0.1.0
kubeVersion: ">=1.27.0-0"
