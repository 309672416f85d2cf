#!/usr/bin/env bash
# usage: debian.sh BUILD_FOLDER
#
# Makes the Debian packages and uses them on a bare system of this machine's Debian release.
set -euo pipefail
here=$(dirname "$(readlink -f "$0")")
build=$(readlink -f "$1")
# shellcheck source=tests/packages/bare_debian.sh
source "$here/bare_debian.sh"

make_packages
make_bare_system
mkdir "$root/test"
cp -r "$work"/cpack/*.deb "$here/consumer" "$here/debian_steps.sh" "$root/test/"
chmod -R a+rX "$root/test"

# All processes of a step end with its PID namespace.
isolated=(unshare --mount --pid --fork --kill-child "--mount-proc=$root/proc")
step=(chroot "$root" env -i PATH=/usr/sbin:/usr/bin LANG=C.UTF-8 DEBIAN_FRONTEND=noninteractive
  "http_proxy=${http_proxy:-}" /test/debian_steps.sh)
untimed "${isolated[@]}" "${step[@]}" install "$("$build/cairnd" --version)"
# The member listens on its default ports, so it gets a network of its own.
"${isolated[@]}" --net sh -c 'ip link set lo up && exec "$@"' sh "${step[@]}" use
echo "== Passed"
