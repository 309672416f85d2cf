#!/usr/bin/env bash
# Writes api/v1 from the files in proto/cairn/v1. It needs Go and protoc.
set -euo pipefail
cd "$(dirname "$0")"

plugins=$(mktemp -d)
trap 'rm -r "$plugins"' EXIT
GOBIN=$plugins go install google.golang.org/protobuf/cmd/protoc-gen-go
GOBIN=$plugins go install google.golang.org/grpc/cmd/protoc-gen-go-grpc@v1.3.0

PATH=$plugins:$PATH protoc -I ../.. --go_out=module=cairn.dev:. --go-grpc_out=module=cairn.dev:. \
  proto/cairn/v1/registry.proto proto/cairn/v1/config.proto
gofmt -w api
