apiVersion: v2
name: quorla
description: A job cluster in one binary, without a database
type: application
version: 0.5.0
appVersion: 0.5.0
kubeVersion: ">=1.27.0-0"
annotations:
  licenses: Apache-2.0
