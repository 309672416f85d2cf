#!/usr/bin/env bash
# usage: debian_steps.sh install VERSION_LINE | use
#
# debian.sh runs these steps inside the bare system. Only `install` has a network.
set -euo pipefail
if [ "$0" != /test/debian_steps.sh ]; then
  echo "This script installs and removes packages. Run debian.sh instead." >&2
  exit 2
fi
cd /test
unit=/usr/lib/systemd/system/cairnd.service

fail() {
  echo "FAILED: $*" >&2
  exit 1
}

# expect TEXT COMMAND...: the command must succeed and print the text. Its output stays in $output.
expect() {
  local text=$1
  shift
  output=$("$@" 2>&1) || fail "$* ended with $?:"$'\n'"$output"
  [[ $output == *"$text"* ]] || fail "$* did not print '$text':"$'\n'"$output"
}

succeeds() { expect "" "$@"; }

apt_install() { apt-get install -y --no-install-recommends "$@"; }

unit_setting() { sed -n "s/^$1=//p" "$unit"; }

# Each package is used before the next one is installed, so that it cannot rely on the dependencies of a later one.
install_packages() {
  echo "== Installing the packages"
  succeeds apt-get update
  expect "systemctl enable --now cairnd" apt_install ./cairn-server_*.deb
  expect "$1" cairnd --version
  succeeds apt_install ./cairn_*.deb
  expect "${1/cairnd/cairn}" cairn --version
  expect /etc/cairn/cairnd.yaml dpkg-query -W -f "\${Conffiles}" cairn-server
  expect /etc/cairn/agent.yaml dpkg-query -W -f "\${Conffiles}" cairn
  succeeds cairn agent --config /etc/cairn/agent.yaml --check

  echo "== Building a program with find_package(cairn)"
  succeeds apt_install ./libcairn-dev_*.deb cmake g++ make
  succeeds cmake -S consumer -B consumer/build -DCMAKE_BUILD_TYPE=Release
  succeeds cmake --build consumer/build
  (cd /usr/include/cairn && find . -name '*.h' -printf '#include "%P"\n') >all_headers.cc
  succeeds g++ -std=c++20 -fsyntax-only -I/usr/include/cairn all_headers.cc

  succeeds apt_install systemd procps man-db bash-completion zsh fish
}

check_units() {
  echo "== Checking the units"
  # The program only warns about an unknown setting, so it must print nothing.
  succeeds ls /usr/share/cairn/monitoring/{alerts.yaml,dashboard.json}
  succeeds systemd-analyze verify "$unit" /usr/lib/systemd/system/cairn-{agent,backup,backup-copy,bridge}.service \
    /usr/lib/systemd/system/cairn-backup-copy.timer
  [ -z "$output" ] || fail "systemd-analyze verify: $output"
  [ "$(systemctl is-enabled cairnd)" = disabled ] || fail "the installation enabled cairnd"
  succeeds systemctl enable cairnd cairn-agent cairn-backup cairn-backup-copy.timer cairn-bridge
}

check_manuals() {
  echo "== Checking the man pages and the completion"
  expect --listen-client-urls man cairnd
  expect --peer-urls man cairn member-add
  local page
  for page in /usr/share/man/man[18]/cairn*.gz; do
    output=$(man --warnings -l "$page" 2>&1 >/dev/null)
    [ -z "$output" ] || fail "$page: $output"
  done
  # Each shell must find its script without any setup.
  # shellcheck disable=SC2016 # The inner shells expand the variables.
  {
    expect promote bash -c '. /usr/share/bash-completion/bash_completion; _completion_loader cairn
      COMP_WORDS=(cairn member pro) COMP_CWORD=2; _cairn; echo "${COMPREPLY[@]}"'
    expect _cairn zsh -c 'autoload compinit; compinit -D; echo $_comps[cairn]'
  }
  expect promote fish -c 'complete -C "cairn member pro"'
}

# No systemd runs here, so this function applies the unit's user, folders, umask and command line.
start_member() {
  local user command
  user=$(unit_setting User)
  read -ra command <<<"$(unit_setting ExecStart)"
  install -d -o "$user" -g "$user" -m "$(unit_setting StateDirectoryMode)" "/var/lib/$(unit_setting StateDirectory)"
  (
    cd "$(unit_setting WorkingDirectory)"
    umask "$(unit_setting UMask)"
    exec setpriv --reuid "$user" --regid "$user" --init-groups --no-new-privs --bounding-set -all "${command[@]}"
  ) >>member.log 2>&1 &
  member=$!
  succeeds cairn --timeout 60s health
}

stop_member() {
  kill -TERM "$member"
  wait "$member" || fail "the member ended with $?"
}

# Puts a recorder in the place of systemctl, and makes the package scripts believe that systemd runs.
record_systemctl() {
  mkdir -p /run/systemd/system
  cat >/usr/bin/systemctl <<'TEXT'
#!/bin/sh
echo "$*" >>/test/systemctl.log
TEXT
}

check_upgrade() {
  echo "== Installing newer packages"
  local package
  for package in cairn-server cairn; do
    dpkg-deb --raw-extract "$package"_*.deb "newer-$package"
    sed -i 's/^Version: .*/&.1/' "newer-$package/DEBIAN/control"
    succeeds dpkg-deb -Znone --build "newer-$package"
  done
  echo "# The operator's line." >>/etc/cairn/cairnd.yaml

  expect "systemctl restart cairnd" apt_install ./newer-cairn-server.deb
  [[ $output == *"cairn upgrade wait default"* ]] || fail "the upgrade does not say how to wait: $output"
  expect "systemctl restart cairn-agent" apt_install ./newer-cairn.deb
  expect daemon-reload cat systemctl.log
  ! grep -E 'start|stop|kill' systemctl.log || fail "the upgrade stopped or started a unit"
  [ "$(pgrep -x cairnd)" = "$member" ] || fail "the member did not keep its process"
  expect "(deleted)" readlink "/proc/$member/exe"
  expect "The operator's line." cat /etc/cairn/cairnd.yaml
  expect web-1 cairn service discover web
}

data_checksums() { find /var/lib/cairn -type f -exec sha256sum {} + | sort; }

check_removal() {
  echo "== Removing and purging the packages"
  local data left
  data=$(data_checksums)
  succeeds apt-get remove -y cairn-server cairn libcairn-dev
  expect "stop cairnd.service" cat systemctl.log
  expect "stop cairn-agent.service" cat systemctl.log
  expect "stop cairn-backup.service" cat systemctl.log
  [ -f /etc/cairn/cairnd.yaml ] || fail "the removal deleted the settings"
  expect "data is still in /var/lib/cairn" apt-get purge -y cairn-server cairn
  left=$(find /etc /usr -name 'cairn*' -o -name 'libcairn*' -o -name _cairn)
  [ -z "$left" ] || fail "the purge left $left"
  [ "$(data_checksums)" = "$data" ] || fail "the data changed"
}

use_packages() {
  trap '[ $? = 0 ] || tail -n 20 member.log' EXIT
  check_units
  check_manuals

  echo "== Running a member"
  start_member
  expect "web-1 10.0.0.7" consumer/build/consumer 127.0.0.1:2379
  record_systemctl
  check_upgrade
  stop_member
  check_removal

  echo "== Installing again on the kept data"
  succeeds apt_install ./cairn-server_*.deb ./cairn_*.deb
  start_member
  expect web-1 cairn service discover web
  stop_member
}

case $1 in
  install) install_packages "$2" ;;
  use) use_packages ;;
esac
