#!/usr/bin/env bash
# usage: container.sh BUILD_FOLDER
#
# Builds the image from the Debian packages, on a bare system of this machine's Debian release. Then container_steps.sh
# runs it with podman, in a network of its own.
set -euo pipefail
here=$(dirname "$(readlink -f "$0")")
build=$(readlink -f "$1")
# shellcheck source=tests/packages/bare_debian.sh
source "$here/bare_debian.sh"
for program in podman podman-compose runc; do
  command -v "$program" >/dev/null || skip "this test needs $program."
done

# podman keeps everything in the test's folder, and needs neither systemd nor a daemon.
export CONTAINERS_CONF=$work/containers.conf CONTAINERS_STORAGE_CONF=$work/storage.conf
cat >"$CONTAINERS_STORAGE_CONF" <<TEXT
[storage]
driver = "vfs"
graphroot = "$work/storage"
runroot = "/run/cairn-test-storage"
TEXT
cat >"$CONTAINERS_CONF" <<TEXT
[containers]
default_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]
http_proxy = false
log_driver = "k8s-file"
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "file"
lock_type = "file"
[network]
network_backend = "netavark"
network_config_dir = "$work/networks"
TEXT

make_packages
make_bare_system
mkdir "$work/packages"
cp "$work"/cpack/*.deb "$work/packages/"
# The official images have no package lists either.
rm -rf "$root"/var/lib/apt/lists/* "$root"/var/cache/apt/*.bin "$root"/var/cache/apt/archives/*.deb

# All containers and mounts end with these namespaces.
unshare --mount --pid --fork --kill-child --mount-proc "$here/container_steps.sh" "$work"
echo "== Passed"
