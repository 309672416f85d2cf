#!/usr/bin/env bash
# Uses the image alone and with Compose. with_image.sh runs it.
set -euo pipefail
project=$(dirname "$(readlink -f "$0")")/../..
work=$(mktemp -d)
trap 'rm -r "$work"' EXIT
touch "$work/log"

fail() {
  echo "FAILED: $1"
  tail -n 30 "$work/log"
  for container in $(podman ps -aq); do podman logs --names --tail 10 "$container"; done
  exit 1
}

# eventually WHAT COMMAND...
eventually() {
  local end=$((SECONDS + 90))
  until "${@:2}" >"$work/last" 2>&1; do
    [ "$SECONDS" -lt "$end" ] || fail "$1: $(cat "$work/last")"
    sleep 0.5 # allowed-sleep: between two tries
  done
}

get() { curl -fsS -m 10 --noproxy '*' "http://127.0.0.1:$1"; }
compose() { podman-compose -p cairn -f "$project/deploy/compose.yaml" "$@" >"$work/log" 2>&1 || fail "compose $*"; }
all_are_ready() { get 2379/readyz && get 22379/readyz && get 32379/readyz; }

use_alone() {
  echo "== One member without arguments"
  podman run -d --name alone --read-only -p 127.0.0.1:2379:2379 cairn >/dev/null
  eventually "the health check" podman healthcheck run alone
  get 2379/readyz
  podman stop alone >/dev/null
  [ "$(podman inspect -f '{{.State.ExitCode}}' alone)" = 0 ] || fail "the member did not stop in order"
  podman rm -v alone >/dev/null
}

use_compose() {
  echo "== Three members by Compose"
  compose up -d --no-build
  eventually "three ready members" all_are_ready
  get 2379/console/ | grep -qi '<html' || fail "the console is missing"
  podman exec cairn_cairn-0_1 cairn put greeting hello
  podman exec cairn_cairn-0_1 cairn doctor
  podman healthcheck run cairn_cairn-1_1 || fail "the health check"
  [ "$(podman inspect -f '{{.HostConfig.ReadonlyRootfs}}' cairn_cairn-1_1)" = true ] || fail "the root is writable"

  echo "== All containers are replaced, and one volume is lost"
  compose down
  podman volume rm cairn_cairn-1 >/dev/null
  compose up -d --no-build
  eventually "three ready members" all_are_ready
  podman exec cairn_cairn-1_1 cairn get greeting --serializable | grep -q hello || fail "the key is lost"
  compose down
}

[ "$(podman image inspect -f '{{.Config.User}}' cairn)" = 2379:2379 ] || fail "the user is not numeric"
use_alone
use_compose
