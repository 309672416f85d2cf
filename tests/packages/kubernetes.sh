#!/usr/bin/env bash
# usage: kubernetes.sh BUILD_FOLDER
#
# Tests the Helm chart. The programs of Helm and Kubernetes come from PATH, or else from conda-forge by micromamba.
set -euo pipefail
here=$(dirname "$(readlink -f "$0")")
build=$(readlink -f "$1")
tools=$build/kubernetes-tools
PATH=$PATH:$tools/bin

has_tools() { hash helm kube-apiserver kube-controller-manager 2>/dev/null; }
if ! has_tools; then
  if ! command -v micromamba >/dev/null; then
    echo "Skipped: this test needs micromamba, or helm, kube-apiserver and kube-controller-manager."
    exit 77
  fi
  flock --shared --close "${CAIRN_UNTIMED:-/dev/null}" \
    micromamba create -y -q -p "$tools" -c conda-forge kubernetes-helm kubernetes-server
fi
CAIRN_BUILD_DIR=$build exec "$here/with_image.sh" "$build" \
  /usr/bin/python3 -B -m pytest -q -p no:cacheprovider "$here/kubernetes"
