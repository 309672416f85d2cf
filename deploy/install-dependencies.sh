#!/usr/bin/env bash
# Installs the missing packages with apt. `build` installs what the programs and their Debian packages need. `quick`
# adds what ./test --quick needs, `test` adds what ./test needs, and `all` adds debootstrap, systemd, Avahi, podman,
# promtool and ZooKeeper for ./test --all. `fuzz` adds clang to `quick`, for tests/fuzz/run. The script prints nothing if
# all packages are installed.
set -euo pipefail

# Each entry is a dependency in apt's syntax, so apt chooses among the versions that the system offers.
build_packages=(
  ca-certificates cmake ninja-build g++ ccache pkg-config git dpkg-dev file
  libgrpc++-dev protobuf-compiler-grpc libprotobuf-dev protobuf-compiler libabsl-dev
  librocksdb-dev libnghttp2-dev 'libboost-dev (>= 1.81) | libboost1.83-dev | libboost1.81-dev'
  libssl-dev libcrypt-dev zlib1g-dev libgoogle-perftools-dev
  libldns-dev libcli11-dev libfyaml-dev libspdlog-dev nlohmann-json3-dev libxxhash-dev prometheus-cpp-dev
  libre2-dev libtomlplusplus-dev libvalijson-dev libctemplate-dev libexpat1-dev libcjose-dev libjansson-dev
)
quick_packages=(
  libgtest-dev libgmock-dev libbenchmark-dev
  clang-format-19 clang-tidy-19 clang-tools-19 shellcheck mypy python3-venv
  python3 python3-grpcio python3-protobuf python3-pytest python3-yaml curl openssl procps util-linux
  bind9-dnsutils
)
test_packages=(
  etcd-server etcd-client nghttp2-client haproxy python3-h2
  python3-grpc-tools python3-etcd3 python3-requests python3-consul python3-etcd python3-flask patroni
  python3-kazoo python3-zeroconf python3-jwt python3-cryptography
  chromium chromium-driver python3-selenium fonts-dejavu-core
  strace faketime iproute2 nftables mount
)
toolchain_packages=(debootstrap systemd zookeeper zookeeper-bin avahi-daemon avahi-utils dbus-daemon
  podman podman-compose runc netavark aardvark-dns iptables 'promtool | prometheus')
# Go and Node from another source work too.
command -v go >/dev/null || test_packages+=(golang-go)
command -v node >/dev/null || build_packages+=(nodejs)
command -v npm >/dev/null || build_packages+=(npm)

case "${1:-}" in
  build) wanted=("${build_packages[@]}") ;;
  quick) wanted=("${build_packages[@]}" "${quick_packages[@]}") ;;
  fuzz) wanted=("${build_packages[@]}" "${quick_packages[@]}" clang-19 libclang-rt-19-dev llvm-19) ;;
  test) wanted=("${build_packages[@]}" "${quick_packages[@]}" "${test_packages[@]}") ;;
  all) wanted=("${build_packages[@]}" "${quick_packages[@]}" "${test_packages[@]}" "${toolchain_packages[@]}") ;;
  *)
    echo "usage: $0 build|quick|fuzz|test|all" >&2
    exit 2
    ;;
esac

if ! command -v apt-get >/dev/null; then
  echo "This system has no apt, so nothing is installed. CMake lists the libraries that are missing."
  if [ "$1" != build ]; then
    echo "The tests need these programs and modules too (Debian's names): ${wanted[*]:${#build_packages[@]}}"
  fi
  exit 0
fi

# is_installed DEPENDENCY: succeeds if one of the alternatives is installed in a recent enough version.
is_installed() {
  local alternatives alternative name least state version
  IFS='|' read -ra alternatives <<<"$1"
  for alternative in "${alternatives[@]}"; do
    read -r name _ least <<<"${alternative%)*}"
    read -r state version < <(dpkg-query -W -f='${db:Status-Status} ${Version}\n' "$name" 2>/dev/null) || continue
    if [ "$state" = installed ] && dpkg --compare-versions "$version" ge "${least:-0~}"; then return 0; fi
  done
  return 1
}

missing=()
for dependency in "${wanted[@]}"; do
  is_installed "$dependency" || missing+=("$dependency")
done
[ ${#missing[@]} -gt 0 ] || exit 0

as_root=()
if [ "$(id -u)" -ne 0 ]; then
  if ! command -v sudo >/dev/null; then
    echo "These packages are missing: ${missing[*]}" >&2
    echo "Run '$0 $1' as root, or install sudo. Then try again." >&2
    exit 1
  fi
  as_root=(sudo)
fi
echo "Installing ${#missing[@]} packages with apt: ${missing[*]}"
log=$(mktemp)
if ! "${as_root[@]}" sh -c '
  set -e
  export DEBIAN_FRONTEND=noninteractive
  # This policy keeps the service of etcd-server from starting.
  if [ ! -e /usr/sbin/policy-rc.d ]; then
    printf "#!/bin/sh\nexit 101\n" > /usr/sbin/policy-rc.d
    chmod +x /usr/sbin/policy-rc.d
    trap "rm -f /usr/sbin/policy-rc.d" EXIT
  fi
  # Another apt may hold the package lists on a machine that has just started. The timeout below covers only dpkg.
  for _ in 1 2 3 4 5 6; do apt-get update -qq && break; sleep 10; done
  apt-get -o DPkg::Lock::Timeout=300 satisfy -y -qq --no-install-recommends --no-remove "$@"
' sh "${missing[@]}" >"$log" 2>&1; then
  tail -n 30 "$log" >&2
  echo "apt-get failed. The whole output is in $log." >&2
  exit 1
fi
rm -f "$log"
