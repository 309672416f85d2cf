#!/usr/bin/env bash
# Checks the system, and installs the missing packages with apt. It prints nothing if all packages are installed.
#
#   release   what the programs and their Debian packages need
#   archive   also what deploy/release needs; archive-arm64 adds the cross compiler and the emulator
#   build     `release`, and clang if the system offers it; ./run builds faster with it
#   first     `build`, and what ./test needs
#   quick     `build`, and what ./test --quick needs
#   fuzz      `quick`, and what tests/fuzz/run needs
#   test      `first`, `quick`, and what ./test --rest needs
#   all       also debootstrap, systemd, Avahi, podman, Prometheus and ZooKeeper, for ./test --all
#
# `print-libraries` only lists the libraries of the static programs.
#
# Everything up to the check of the system must work in the bash 3.2 of macOS.
set -euo pipefail

# system_field NAME: prints a field of os-release.
system_field() { { sed -n "s/^$1=//p" /etc/os-release || true; } 2>/dev/null | tr -d "\"'"; }

# Each entry is a dependency in apt's syntax, so apt chooses among the versions that the system offers.
libraries=(
  'libgrpc++-dev (>= 1.51)' libprotobuf-dev libabsl-dev
  librocksdb-dev libnghttp2-dev 'libboost-dev (>= 1.81) | libboost1.83-dev | libboost1.81-dev'
  libssl-dev libcrypt-dev zlib1g-dev libgoogle-perftools-dev
  libldns-dev libcli11-dev libfyaml-dev libspdlog-dev nlohmann-json3-dev libxxhash-dev prometheus-cpp-dev
  libre2-dev libtomlplusplus-dev libctemplate-dev libexpat1-dev libcjose-dev libjansson-dev
)
static_libraries=(libc6-dev libbz2-dev libgflags-dev liblz4-dev libsnappy-dev libzstd-dev)
build_packages=(
  ca-certificates 'cmake (>= 3.25)' ninja-build g++ ccache pkg-config git dpkg-dev file
  protobuf-compiler-grpc protobuf-compiler "${libraries[@]}"
  'libvalijson-dev | cairn-valijson-headers' # install-packages.sh makes the second one.
)
harness_packages=(
  libgtest-dev libgmock-dev libbenchmark-dev
  python3 python3-grpcio python3-protobuf python3-pytest python3-yaml curl openssl procps util-linux bind9-dnsutils
)
client_packages=(etcd-client python3-consul python3-flask python3-kazoo python3-requests)
quick_packages=("${harness_packages[@]}" clang-format-19 clang-tidy-19 clang-tools-19 shellcheck mypy python3-venv)
test_packages=(
  "${client_packages[@]}" libclang-rt-19-dev lld-19 etcd-server nghttp2-client haproxy python3-h2
  python3-grpc-tools python3-etcd3 python3-etcd patroni
  python3-zeroconf python3-jwt python3-cryptography
  chromium chromium-driver python3-selenium fonts-dejavu-core
  strace faketime iproute2 nftables mount restic
)
toolchain_packages=(debootstrap systemd systemd-container zookeeper zookeeper-bin avahi-daemon avahi-utils dbus-daemon
  podman podman-compose runc netavark aardvark-dns iptables prometheus 'promtool | prometheus' prometheus-alertmanager
  busybox-static libnss3-tools wrk dnsperf)
# Go and Node from another source work too.
command -v go >/dev/null || test_packages+=(golang-go)
command -v node >/dev/null || build_packages+=(nodejs)
command -v npm >/dev/null || build_packages+=(npm)

wanted=("${build_packages[@]}")
optional=(clang-19)
case "${1:-}" in
  release) optional=() ;;
  archive) wanted+=("${static_libraries[@]}" python3) optional=() ;;
  archive-arm64) wanted+=(python3 g++-aarch64-linux-gnu qemu-user) optional=() ;;
  print-libraries) printf '%s\n' "${libraries[@]}" "${static_libraries[@]}" && exit 0 ;;
  build) ;;
  first) wanted+=("${harness_packages[@]}" "${client_packages[@]}") ;;
  quick) wanted+=("${quick_packages[@]}") ;;
  fuzz) wanted+=("${quick_packages[@]}" clang-19 libclang-rt-19-dev llvm-19) ;;
  test) wanted+=("${quick_packages[@]}" "${test_packages[@]}") ;;
  all) wanted+=("${quick_packages[@]}" "${test_packages[@]}" "${toolchain_packages[@]}") ;;
  *)
    echo "usage: $0 release|archive|archive-arm64|build|first|quick|fuzz|test|all" >&2
    exit 2
    ;;
esac

# refuse REASON
refuse() {
  cat >&2 <<TEXT
cairn cannot be built here: $1.
Nothing was installed. cairn builds on Debian 12 and 13. On any system with Docker, this starts three members:

  docker compose -f deploy/compose.yaml up -d --build
  docker compose -f deploy/compose.yaml exec cairn-0 cairn doctor

docs/reference/installation.md, "Systems", has the other ways.
TEXT
  exit 1
}

case $(uname -s) in
  Linux) ;;
  Darwin) refuse "it needs Linux, and this is macOS" ;;
  *) refuse "it needs Linux, and this is $(uname -s)" ;;
esac
system=$(system_field PRETTY_NAME)
system=${system:-this system}
family="$(system_field ID) $(system_field ID_LIKE)"

if [[ ! $family =~ debian|ubuntu ]] || ! command -v apt-get >/dev/null; then
  # Whoever has these programs has installed the libraries by hand. CMake lists those that are still missing.
  if ! hash cmake ninja protoc 2>/dev/null || [[ -z ${CMAKE_PREFIX_PATH:-}$(command -v grpc_cpp_plugin) ]]; then
    refuse "$system does not have Debian's packages"
  fi
  echo "$system does not have Debian's packages, so nothing is installed. CMake lists the libraries that are missing."
  if [ ${#wanted[@]} -gt ${#build_packages[@]} ]; then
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
extras=()
for dependency in "${optional[@]}"; do
  is_installed "$dependency" || extras+=("$dependency")
done

as_root=()
[ "$(id -u)" -eq 0 ] || as_root=(sudo)
installer=("${as_root[@]}" "$(dirname "$(readlink -f "$0")")/install-packages.sh")
interrupted() {
  echo "The installation was interrupted. Run this again before you use apt, which would start new services." >&2
  exit "$1"
}
trap 'interrupted 130' INT
trap 'interrupted 143' TERM

if [ ${#missing[@]} -eq 0 ]; then
  # The build works without the optional packages, so they cause neither a question for a password nor a failure.
  [ ${#extras[@]} -gt 0 ] && apt-get --simulate satisfy "${extras[@]}" >/dev/null 2>&1 || exit 0
  if [ ${#as_root[@]} -gt 0 ] && ! sudo -n true 2>/dev/null; then
    echo "The build is faster after: sudo apt-get install --no-install-recommends ${extras[*]}"
    exit 0
  fi
  "${installer[@]}" --optional "${extras[@]}" || echo "The build goes on without ${extras[*]}, which takes longer."
  exit 0
fi

# Systems that derive from Ubuntu name its release in UBUNTU_CODENAME.
if [[ "$(system_field VERSION_CODENAME) $(system_field UBUNTU_CODENAME)" =~ buster|bullseye|bionic|focal|jammy ]]; then
  refuse "the CMake, gRPC and Boost of $system are too old"
fi
if [ ${#as_root[@]} -gt 0 ] && ! { command -v sudo >/dev/null && sudo true; }; then
  echo "These packages are missing: ${missing[*]}" >&2
  echo "Run '$0 $1' as root, or get the right to use sudo. Then try again." >&2
  exit 1
fi

echo "Installing ${#missing[@]} packages with apt: ${missing[*]}"
status=0
"${installer[@]}" "${missing[@]}" --optional "${extras[@]}" || status=$?
if [[ $status -eq 3 && ! "$(system_field ID) $(system_field VERSION_ID)" =~ ^debian\ 1[23]$ ]]; then
  refuse "apt on $system does not offer the packages that are named above"
elif [ "$status" -ne 0 ]; then
  echo "The installation has failed. Check apt's errors above, the network and apt's sources. Then try again." >&2
  exit 1
fi
