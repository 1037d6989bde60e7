#!/usr/bin/env bash
# npm start, or shoal demo: a whole cluster on this machine (three managers, two workers) with an example stack on it.
# The demo's container, which has everything installed, sets DEMO_EXEC to the command that enters it.
set -euo pipefail
cd "$(dirname "$0")/../.."
PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin
# shellcheck source=deploy/setup/sudo.sh
. deploy/setup/sudo.sh
# How the user calls what is here: SHOAL is set by the command `shoal demo`.
shoal=${SHOAL:-deploy/bin/shoal} start=${SHOAL:+$SHOAL demo} stop=${SHOAL:+$SHOAL demo --stop}
bash deploy/setup/check-host.sh "${start:-npm start}"
[ "${DEMO_EXEC:-}" ] || bash deploy/setup/install.sh run
# Printed commands must reach this lab from the user's own shell.
as_root=${SUDO_USER:+$(sudo_prefix) }
in_lab=$as_root${LAB:+env LAB=$LAB }${LAB_DIR:+env LAB_DIR=$LAB_DIR }
[ -z "${DEMO_EXEC:-}" ] || as_root="$DEMO_EXEC " in_lab="$DEMO_EXEC "
export LAB=${LAB:-shoal}
export LAB_DIR=${LAB_DIR:-/var/lib/$LAB-lab}
lab=deploy/lab/lab.sh
[ -z "${SHOAL:-}" ] || lab=$PWD/$lab
hosts=5
on() { local i=$1; shift; deploy/bin/shoal -H "unix://$LAB_DIR/h$i/shoal.sock" "$@"; }
fetch() { "$lab" client curl -sS --noproxy '*' --max-time 5 "http://10.99.0.$1:8080/"; }

next_steps() {
  local link port host="-H unix://$LAB_DIR/h1/shoal.sock"
  # Through the second host, so that the page goes on when the first one is killed.
  link=$("$lab" dashboard 2); port=${link##*:}; port=${port%%/*}
  printf '\n%s\n' 'Open the dashboard'
  printf '  %s\n' "$link" "# The link works once. For a new one: $in_lab$lab dashboard 2"
  [ "${DEMO_EXEC:-}" ] ||
    echo "  # From another machine, first run: ssh -L $port:127.0.0.1:$port ${SUDO_USER:-root}@$HOSTNAME"
  cat <<TEXT

Try next
  # List the services
  $as_root$shoal $host service ls
  # Change the example, build it and roll it out
  ${as_root}sed -i s/hello/welcome/ $LAB_DIR/demo/greeting.txt
  $as_root$shoal $host up -f $LAB_DIR/demo/compose.yaml
  # Fetch the page through any host
  $in_lab$lab client curl -sS http://10.99.0.3:8080/
TEXT
  ! command -v docker >/dev/null ||
    printf '  %s\n' '# Use the stock docker CLI' "${as_root}docker $host service scale demo_web=8"
  cat <<TEXT
  # Kill the daemon and the manager of the first host, and start them again
  $in_lab$lab kill 1
  $in_lab$lab start 1
TEXT
  [ "${DEMO_EXEC:-}" ] || printf '  %s\n' '# Remove the demo. Installed packages stay' "$in_lab${stop:-npm run stop}"
}

if [ -e "$LAB_DIR/dashboard" ] && on 1 version &>/dev/null; then
  on 1 node ls
  on 1 stack services demo
  # Both lists also come without a leader, from the last known state.
  for i in $(seq $hosts); do
    on "$i" version &>/dev/null ||
      { echo "The demo exists, but host h$i does not answer. To start it, run: $in_lab$lab start $i" >&2; exit 1; }
  done
  echo "The cluster is running already (state in $LAB_DIR)."
  next_steps
  exit 0
fi
# Whatever an interrupted run left.
"$lab" down
[ ! -e "$LAB_DIR/demo" ] || { echo "$LAB_DIR/demo exists: move it away, or choose another LAB_DIR." >&2; exit 1; }
[ "${DEMO_EXEC:-}" ] ||
  trap '[ $? = 0 ] || echo "The demo failed to start. To remove its hosts, run: $in_lab${stop:-npm run stop}" >&2' EXIT
began=$(date +%s%N)
since() { local tenths=$((($(date +%s%N) - began) / 100000000)); echo "$((tenths / 10)).$((tenths % 10))"; }

echo "starting $hosts hosts"
"$lab" up $hosts
# An installed package has other dependencies than a checkout. The links stay as long as the daemons that use them.
own_path=$PATH
[ ! -e tsconfig.json ] || PATH=$(bash deploy/setup/declared-path.sh "$LAB_DIR/programs")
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
PATH=$own_path
next_steps
