#!/usr/bin/env bash
# Starts three agents that gossip on the loopback address, from build/cairn. No member runs. Their files and logs are
# under ./data/. Ends on Ctrl-C or SIGTERM, when every agent has stopped.
set -euo pipefail
cd "$(dirname "$(readlink -f "$0")")/.."

offset=0
if [[ $# -eq 2 && $1 = --port-offset && $2 =~ ^(0|[1-9][0-9]{0,4})$ && $2 -le 13000 ]]; then
  offset=$2
elif [ $# -gt 0 ]; then
  echo "usage: deploy/local-gossip.sh [--port-offset 0..13000]" >&2
  exit 2
fi
[ -x build/cairn ] || { echo "local-gossip.sh: build/cairn is missing; ./run --gossip builds it" >&2; exit 1; }

dir=data/gossip$([ "$offset" = 0 ] || echo "-$offset")
mkdir -p "$dir"
# The caller's variables and configuration file may belong to a cluster.
cairn=(env -i XDG_CONFIG_HOME="$PWD/$dir" build/cairn)
[ -s "$dir/gossip.key" ] || (umask 077 && "${cairn[@]}" gossip keygen >"$dir/gossip.key")
# Agent N has the port that is N above these.
http=$((8500 + offset)) dns=$((8600 + offset)) gossip=$((7380 + offset))

pids=()
stop() {
  trap '' INT TERM PIPE
  trap - EXIT
  echo "stopping the agents" || true # In ./run | tee, Ctrl-C has already ended the reader.
  for pid in "${pids[@]}"; do kill -TERM "$pid" 2>/dev/null || true; done
  for pid in "${pids[@]}"; do wait "$pid" 2>/dev/null || true; done
}
trap 'stop; exit 0' INT TERM
trap stop EXIT

for n in 1 2 3; do
  cat >"$dir/agent$n.yaml" <<YAML
cluster: none
listen: 127.0.0.1:$((http + n))
dns: 127.0.0.1:$((dns + n))
snapshot-dir: $dir/agent$n
gossip:
  listen: 127.0.0.1:$((gossip + n))
  key-file: $dir/gossip.key
  join: [127.0.0.1:$((gossip + 1)), 127.0.0.1:$((gossip + 2))]
YAML
  # A process group of its own: Ctrl-C reaches only this script, which then stops the agents.
  setsid "${cairn[@]}" agent --config "$dir/agent$n.yaml" >"$dir/agent$n.log" 2>&1 &
  pids+=($!)
done

echo "Three agents are looking for each other. That takes about five seconds."
for n in 1 2 3; do
  until grep -qs "the pool is known" "$dir/agent$n.log"; do
    for i in 0 1 2; do
      kill -0 "${pids[i]}" 2>/dev/null && continue
      echo "Agent $((i + 1)) did not start. If its port is taken, add --port-offset 1000." >&2
      tail -n 3 "$dir/agent$((i + 1)).log" >&2
      exit 1
    done
    sleep 0.1
  done
done

cat <<TEXT
Three agents gossip, and no member runs. Their process ids are ${pids[*]}. Ctrl-C stops them.
Settings and logs are in $dir. Try, in another terminal:
  curl -d '{"name":"web","address":"10.0.0.7:8080"}' 127.0.0.1:$((http + 1))/register
  build/cairn gossip members --agent 127.0.0.1:$((http + 2))
  curl 127.0.0.1:$((http + 2))/discover/web
  dig @127.0.0.1 -p $((dns + 3)) +short web.service.cairn SRV
TEXT
# The others go on if the user kills one to see what happens.
wait
