#!/usr/bin/env bash
# Starts a cluster of 1, 3 or 5 members on the loopback address, from the programs in build/. Data and logs are under
# ./data/. Ends on Ctrl-C or SIGTERM, when every member has stopped.
set -euo pipefail
cd "$(dirname "$(readlink -f "$0")")/.."

usage="usage: deploy/local-cluster.sh [--members 1..5] [--port-offset N]

The clients' ports are 2379, 22379, 32379, …, as etcd's local clusters have them, each N higher (default 0)."
members=3
offset=0
while [ $# -gt 0 ]; do
  case "$1" in
    --members) members=${2:-} ;;
    --port-offset) offset=${2:-} ;;
    -h | --help) echo "$usage"; exit 0 ;;
    *) printf "local-cluster.sh: unknown argument '%s'\n%s\n" "$1" "$usage" >&2; exit 2 ;;
  esac
  shift $(($# > 1 ? 2 : 1))
done
if [[ ! $members =~ ^[1-5]$ || ! $offset =~ ^[0-9]{1,5}$ || $offset -gt 13000 ]]; then
  printf 'local-cluster.sh: 1 to 5 members, an offset of 0 to 13000\n%s\n' "$usage" >&2
  exit 2
fi
client_ports=() peer_ports=()
for first in 2379 22379 32379 42379 52379; do
  client_ports+=($((first + offset)))
  peer_ports+=($((first + offset + 1)))
done
# Members keep their addresses with their data.
dir=data/$members-members$([ "$offset" = 0 ] || echo "-$offset")
mkdir -p "$dir"

cluster=
endpoints=
for ((i = 0; i < members; i++)); do
  cluster+=${cluster:+,}n$((i + 1))=http://127.0.0.1:${peer_ports[i]}
  endpoints+=${endpoints:+,}127.0.0.1:${client_ports[i]}
done

# The first member opens the registry's other doors, on their usual ports as far as those are free.
doors=()
open_doors=
# open_door FLAG SCHEME PORT WHAT
open_door() {
  if (exec 3<>"/dev/tcp/127.0.0.1/$3") 2>/dev/null; then
    open_doors+="  $4: port $3 is taken, not opened"$'\n'
  else
    doors+=("$1" "$2://127.0.0.1:$3")
    open_doors+="  $4: $2://127.0.0.1:$3"$'\n'
  fi
}
open_door --listen-registry-urls http $((8080 + offset)) "registry over HTTP"
open_door --listen-consul-urls http $((8500 + offset)) "Consul's HTTP API"
open_door --listen-dns-urls dns $((8600 + offset)) "DNS"

pids=()
stop() {
  trap '' INT TERM
  trap - EXIT
  echo "stopping the cluster"
  for pid in "${pids[@]}"; do kill -TERM "$pid" 2>/dev/null || true; done
  for pid in "${pids[@]}"; do wait "$pid" 2>/dev/null || true; done
}
trap 'stop; exit 0' INT TERM
trap stop EXIT # also when something goes wrong here

for ((i = 0; i < members; i++)); do
  name=n$((i + 1))
  # A process group of its own: Ctrl-C reaches this script alone, which stops the members in order.
  setsid build/cairnd --name "$name" --data-dir "$dir/$name" \
    --listen-client-urls "http://127.0.0.1:${client_ports[i]}" \
    --advertise-client-urls "http://127.0.0.1:${client_ports[i]}" \
    --listen-peer-urls "http://127.0.0.1:${peer_ports[i]}" \
    --initial-advertise-peer-urls "http://127.0.0.1:${peer_ports[i]}" \
    --initial-cluster "$cluster" --initial-cluster-token local --finish-upgrades-after=0 \
    "${doors[@]}" >>"$dir/$name.log" 2>&1 &
  pids+=($!)
  doors=()
done

# Asks over HTTP, because ./run may still be building the command line.
all_ready() {
  local port status
  for port in "${client_ports[@]:0:members}"; do
    status=$({
      printf 'GET /readyz HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\n\r\n' >&3
      read -r -t 2 _ code _ <&3 && echo "$code"
    } 3<>"/dev/tcp/127.0.0.1/$port") || return 1
    [ "$status" = 200 ] || return 1
  done
}

for ((try = 0; ; try++)); do
  for ((i = 0; i < members; i++)); do
    if ! kill -0 "${pids[i]}" 2>/dev/null; then
      echo "member n$((i + 1)) ended; the end of $dir/n$((i + 1)).log:" >&2
      tail -n 5 "$dir/n$((i + 1)).log" >&2
      echo "A port that is taken: --port-offset 100 has others." >&2
      exit 1
    fi
  done
  # The first round only gives the members time to fail: another server may answer on a port that is taken.
  if [ "$try" -gt 0 ] && all_ready 2>/dev/null; then break; fi
  if [ "$try" -ge 150 ]; then
    echo "the cluster is not healthy after 30 seconds; see $dir/n*.log" >&2
    exit 1
  fi
  sleep 0.2
done

cat <<TEXT

A cluster of $members runs. Endpoints: $endpoints
$open_doors
Data and logs: $dir/   Ctrl-C stops it.

Try, in another terminal:
  export CAIRN_ENDPOINTS=$endpoints
  build/cairn put greeting hello
  build/cairn get greeting
  build/cairn watch greeting          # and put again elsewhere
  build/cairn lease grant 30
  build/cairn status
  curl -d '{"name": "web", "address": "10.0.0.1:80"}' http://127.0.0.1:$((8080 + offset))/register
  curl http://127.0.0.1:$((8080 + offset))/discover/web
  dig @127.0.0.1 -p $((8600 + offset)) web.service.cairn SRV
  ETCDCTL_API=3 etcdctl --endpoints $endpoints endpoint status -w table
TEXT
[ -x build/cairn ] || printf '\nbuild/cairn is not built yet. The members already serve all other clients.\n'

# Any member that ends by itself is told; the others go on.
while true; do
  for ((i = 0; i < members; i++)); do
    if [ -n "${pids[i]:-}" ] && ! kill -0 "${pids[i]}" 2>/dev/null; then
      echo "member n$((i + 1)) (pid ${pids[i]}) has ended; the end of its log:"
      tail -n 2 "$dir/n$((i + 1)).log"
      unset 'pids[i]'
    fi
  done
  [ ${#pids[@]} -gt 0 ] || exit 1
  sleep 1 &
  wait $! || true
done
