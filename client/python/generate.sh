#!/usr/bin/env bash
# Writes the descriptors of the messages that the package uses. Run it after a change of these .proto files.
# usage: generate.sh [OUTPUT]
set -euo pipefail
here=$(dirname "$(readlink -f "$0")")
protoc -I "$here/../.." --include_imports --descriptor_set_out="${1:-$here/src/cairn/api.binpb}" \
  proto/cairn/v1/registry.proto proto/cairn/v1/config.proto proto/etcd/auth.proto
