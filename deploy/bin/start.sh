#!/usr/bin/env bash
# npm start, or shoal demo: a whole cluster on this machine (three managers, two workers) with an example stack on it.
set -euo pipefail
cd "$(dirname "$0")/../.."
# How the user calls what is here: SHOAL is set by the command `shoal demo`.
shoal=${SHOAL:-deploy/bin/shoal} start=${SHOAL:+$SHOAL demo} stop=${SHOAL:+$SHOAL demo --stop}
[ "$(id -u)" = 0 ] || {
  echo "${start:-npm start} makes network namespaces and containers: run it as root (sudo ${start:-npm start})." >&2
  exit 1
}
bash deploy/setup/install.sh run
export LAB=${LAB:-shoal}
export LAB_DIR=${LAB_DIR:-/var/lib/$LAB-lab}
lab=deploy/lab/lab.sh
[ -z "${SHOAL:-}" ] || lab=$PWD/$lab
hosts=5
on() { local i=$1; shift; deploy/bin/shoal -H "unix://$LAB_DIR/h$i/shoal.sock" "$@"; }
fetch() { "$lab" client curl -sS --max-time 5 "http://10.99.0.$1:8080/"; }

next_steps() {
  # Through the second host, so that the page goes on when the first one is killed.
  local link port; link=$("$lab" dashboard 2); port=${link##*:}; port=${port%%/*}
  cat <<TEXT

Open the dashboard
  $link
      works once; ${start:-npm start} prints a new link
      from another machine, first run: ssh -L $port:127.0.0.1:$port ${SUDO_USER:-root}@$(hostname)

Try next
  $shoal -H unix://$LAB_DIR/h1/shoal.sock service ls
      Shoal's own command line
  echo welcome >$LAB_DIR/demo/greeting.txt
  $shoal -H unix://$LAB_DIR/h1/shoal.sock up -f $LAB_DIR/demo/compose.yaml
      change the example, build it and roll it out
  export DOCKER_HOST=unix://$LAB_DIR/h1/shoal.sock
      the stock docker CLI, with every command:
  docker node ls; docker service scale demo_web=8; docker service logs demo_worker
  $lab client curl http://10.99.0.3:8080/
      the page, through any host
  $lab kill 1; $lab start 1
      kill -9 the first host's daemon and manager; start them again
  ${stop:-npm run stop}
      leave nothing behind
TEXT
}

if [ -e "$LAB_DIR/h1/shoal.pid" ] && [ -d "/proc/$(cat "$LAB_DIR/h1/shoal.pid")" ]; then
  echo "The cluster is running already (state in $LAB_DIR)."
  on 1 node ls
  on 1 stack services demo
  next_steps
  exit 0
fi
# Whatever an interrupted run left.
"$lab" down
began=$(date +%s%N)
since() { local tenths=$((($(date +%s%N) - began) / 100000000)); echo "$((tenths / 10)).$((tenths % 10))"; }

echo "starting $hosts hosts"
"$lab" up $hosts
starting=()
for i in $(seq $hosts); do "$lab" start "$i" & starting+=($!); done
for job in "${starting[@]}"; do wait "$job"; done

echo 'making the base image from busybox and putting it on every host'
tar=$(mktemp)
bash deploy/examples/image.sh "$tar"
importing=()
for i in $(seq $hosts); do
  on "$i" import "$tar" example/busybox:1 >/dev/null & importing+=($!)
done
for job in "${importing[@]}"; do wait "$job"; done
rm -f "$tar"

echo 'forming the cluster: three managers, two workers'
on 1 swarm init --advertise-addr 10.99.0.1 >/dev/null
manager=$(on 1 swarm join-token -q manager)
worker=$(on 1 swarm join-token -q worker)
for i in 2 3; do on "$i" swarm join --token "$manager" --advertise-addr "10.99.0.$i" 10.99.0.1:2377 >/dev/null; done
for i in 4 5; do on "$i" swarm join --token "$worker" --advertise-addr "10.99.0.$i" 10.99.0.1:2377 >/dev/null; done

echo "running shoal up for a copy of deploy/examples/demo"
cp -r deploy/examples/demo "$LAB_DIR/demo"
on 1 up -f "$LAB_DIR/demo/compose.yaml"

echo; on 1 node ls
echo; on 1 stack services demo
echo; on 1 stack ps demo
echo
for i in $(seq $hosts); do
  page=
  for _ in $(seq 40); do page=$(fetch "$i" 2>/dev/null) && [ -n "$page" ] && break; sleep 0.25; done
  [ -n "$page" ] || { echo "host h$i does not serve the page: $(fetch "$i" 2>&1)" >&2; exit 1; }
  echo "http://10.99.0.$i:8080/ through h$i: $page"
done

# The first line "… on HOST … from HOST …" whose two hosts differ.
# shellcheck disable=SC2016 # a program for awk
from_another_host='
  / on / && / from / {
    asking = $0; sub(/.* on /, "", asking); split(asking, a, " ")
    answering = $0; sub(/.* from /, "", answering); split(answering, b, " ")
    if (a[1] != b[1]) { print; exit }
  }'
# The worker reaches the web service by its name; wait until its log shows an answer from another host.
found=
for _ in $(seq 80); do
  found=$(on 1 service logs demo_worker 2>/dev/null | awk "$from_another_host")
  [ -n "$found" ] && break
  sleep 0.25
done
[ -n "$found" ] || {
  echo 'the worker did not reach the web service on another host; its log:' >&2
  on 1 service logs --tail 20 demo_worker >&2
  exit 1
}
echo "the worker's log: $found"
echo
echo "ready in $(since) s"
next_steps
