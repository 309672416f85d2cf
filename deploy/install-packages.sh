#!/usr/bin/env bash
# Installs packages with apt, and neither starts nor enables their services. install-dependencies.sh runs it as root.
#
# usage: install-packages.sh DEPENDENCY... [--optional DEPENDENCY...]
#
# It exits with 3, and installs nothing, if this system does not offer the dependencies.
set -euo pipefail
export DEBIAN_FRONTEND=noninteractive

required=()
needs_valijson=no
while [[ $# -gt 0 && $1 != --optional ]]; do
  if [[ $1 = *cairn-valijson-headers ]]; then needs_valijson=yes; else required+=("$1"); fi
  shift
done
optional=("${@:2}")

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
# dpkg can outlive a signal, and needs the folder until it ends. With these traps, bash waits for apt first.
trap 'exit 129' HUP
trap 'exit 130' INT
trap 'exit 143' TERM
chmod 755 "$work" # apt downloads and reads files as its own user.

# A package's scripts start and enable its service through these programs. Only this run of dpkg finds the substitutes,
# so not even SIGKILL leaves a rule on the machine. Links also work where the folder is mounted with noexec.
mkdir "$work/bin"
for program in invoke-rc.d update-rc.d deb-systemd-invoke deb-systemd-helper; do
  ln -s "$(dirname "$(readlink -f "$0")")/install-no-services.sh" "$work/bin/$program"
done
dpkg_path=$work/bin:/usr/sbin:/usr/bin:/sbin:/bin
apt=(apt-get -y --no-install-recommends --no-remove -o DPkg::Lock::Timeout=300 -o "DPkg::Path=$dpkg_path")
if [ -t 1 ]; then apt+=(-o Dpkg::Progress-Fancy=1); else apt+=(-q -o Dpkg::Progress=1 -o Dpkg::Use-Pty=0); fi

update_lists() {
  # Another apt may hold the lists on a machine that has just started. apt's timeout covers only dpkg's lock.
  "${apt[@]}" update && return
  for _ in 1 2 3 4 5; do
    echo "Trying again in 10 s."
    sleep 10
    "${apt[@]}" update && return
  done
  echo "Some package lists could not be updated, so apt uses the ones that it has."
}

finish_interrupted_run() {
  [ -n "$(dpkg --audit 2>/dev/null; ls -A /var/lib/dpkg/updates 2>/dev/null)" ] || return 0
  echo "An earlier installation is not finished, so it comes first."
  # apt has no source for a broken copy of this script's own package, and would refuse all work.
  if [[ $(dpkg-query -W -f='${Status}' cairn-valijson-headers 2>/dev/null) = *reinstreq* ]]; then
    dpkg --remove --force-remove-reinstreq cairn-valijson-headers
  fi
  # This fails for packages whose dependencies are still missing. apt then adds those.
  PATH=$dpkg_path dpkg --configure --pending || true
  "${apt[@]}" --fix-broken install
}

# libvalijson-dev depends on Qt and other libraries, for adapters that cairn does not use. So its files become a
# package without these dependencies. CMake finds them in /opt, and the real package can still be installed.
install_valijson_headers() {
  local stage=$work/stage version
  install -d -o _apt "$work/download" 2>/dev/null || mkdir -p "$work/download"
  (cd "$work/download" && "${apt[@]}" download libvalijson-dev)
  version=$(dpkg-deb --field "$work"/download/*.deb Version)
  dpkg-deb --extract "$work"/download/*.deb "$work/valijson"
  install -d "$stage" "$stage/opt" "$stage/DEBIAN"
  mv "$work/valijson/usr" "$stage/opt/valijson-for-cairn"
  cat >"$stage/DEBIAN/control" <<TEXT
Package: cairn-valijson-headers
Version: $version
Architecture: all
Maintainer: The cairn developers
Description: the files of libvalijson-dev without its dependencies, for building cairn
TEXT
  dpkg-deb --root-owner-group --build "$stage" "$work/headers.deb" >/dev/null
  "${apt[@]}" install "$work/headers.deb"
}

is_offered() { "${apt[@]}" --simulate satisfy "$@" >"$work/log" 2>&1; }

umask 022
update_lists
finish_interrupted_run
if [ ${#optional[@]} -gt 0 ] && is_offered "${required[@]}" "${optional[@]}"; then
  required+=("${optional[@]}")
elif [ ${#required[@]} -gt 0 ] && ! is_offered "${required[@]}"; then
  tail -n 15 "$work/log" >&2
  "${apt[@]}" update --error-on=any >/dev/null || exit 1 # The packages may only be missing from the lists.
  exit 3
fi
[ ${#required[@]} -eq 0 ] || "${apt[@]}" satisfy "${required[@]}"
[ "$needs_valijson" = no ] || install_valijson_headers
