# shellcheck shell=bash
# Shared by the tests that install the Debian packages. The caller sets $build. This file sets $work, a folder that is
# removed at the exit, and $root in it. The mirror is $CAIRN_DEBIAN_MIRROR, or else the one that this machine's apt uses.
: "${build:?}"
PATH=$PATH:/usr/sbin:/sbin

skip() {
  echo "Skipped: $1"
  exit 77
}

[ "$(id -u)" = 0 ] || skip "this test needs root."
command -v debootstrap >/dev/null || skip "this test needs debootstrap."
unshare --mount --net --pid --fork true || skip "this test needs the right to create namespaces."
grep -qx ID=debian /etc/os-release || skip "this test needs Debian, because the packages depend on its libraries."
suite=$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)
# shellcheck disable=SC2016 # apt expands $(REPO_URI).
mirror=${CAIRN_DEBIAN_MIRROR:-$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' "Codename: $suite" |
  sed -n '/^http/{p;q}')}
[ -n "$mirror" ] || skip "apt knows no HTTP mirror of Debian. Run apt-get update, or set CAIRN_DEBIAN_MIRROR."
proxy=$(apt-config dump --format '%v' Acquire::http::Proxy | grep -m 1 '^http' || true)
[ -z "$proxy" ] || export http_proxy=$proxy

work=$(mktemp -d "$build/debian-test.XXXXXX")
trap 'rm -rf --one-file-system "$work"' EXIT
root=$work/system

# The test's time limit does not count the command (tests/harness/time_limit.py).
untimed() { flock --shared --close "${CAIRN_UNTIMED:-/dev/null}" "$@"; }

make_packages() {
  echo "== Making the packages"
  (cd "$build" && untimed cpack -B "$work/cpack")
}

make_bare_system() {
  echo "== Installing Debian $suite"
  # The namespace keeps the mounts of debootstrap from outliving an interrupted test.
  untimed unshare --mount debootstrap --variant=minbase "$suite" "$root" "$mirror" >"$work/log" 2>&1 ||
    { tail -n 30 "$work/log"; exit 1; }
  cp /etc/hosts "$root/etc/"
  apt-config dump | grep -E '^Acquire::(Check-|https?::Proxy)' >"$root/etc/apt/apt.conf.d/90host" || true
  echo force-unsafe-io >"$root/etc/dpkg/dpkg.cfg.d/test"
}
