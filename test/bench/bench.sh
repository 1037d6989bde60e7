#!/usr/bin/env bash
# npm run bench: this product beside a real dockerd. Options after "--" go to test/bench/main.ts; "placement" measures
# the deciders alone, "scale" a whole leader with thousands of simulated nodes, "balance-scale" how soon hundreds of
# them balance to a new task, "live-feed" what an open dashboard page costs, "dashboard" how fast that page is,
# "troubles" the leader's look for them, "scale-raft" the nodes of "scale" with three manager processes,
# "soak" what grows in an hour on small disks, "idle" what an idle node takes beside one of another checkout.
set -euo pipefail
cd "$(dirname "$0")/../.."
if [ "${1:-}" = placement ]; then
  shift
  bash deploy/setup/install.sh run
  exec node dist/test/bench/placement-bench.js "$@"
fi
if [ "${1:-}" = scale ]; then
  shift
  bash deploy/setup/install.sh run
  exec node --expose-gc --max-old-space-size=12000 --max-semi-space-size=256 dist/test/bench/scale.js "$@"
fi
if [ "${1:-}" = scale-raft ]; then
  shift
  bash deploy/setup/install.sh run
  exec node --max-old-space-size=6144 --max-semi-space-size=128 dist/test/bench/scale-raft/main.js "$@"
fi
if [ "${1:-}" = troubles ]; then
  shift
  bash deploy/setup/install.sh run
  exec node dist/test/bench/troubles.js "$@"
fi
if [ "${1:-}" = live-feed ]; then
  shift
  bash deploy/setup/install.sh run
  exec node --expose-gc dist/test/bench/live-feed.js "$@"
fi
if [ "${1:-}" = dashboard ]; then
  shift
  bash deploy/setup/install.sh peer
  exec node dist/test/bench/dashboard.js "$@"
fi
if [ "${1:-}" = balance-scale ]; then
  shift
  bash deploy/setup/install.sh run
  exec node dist/test/bench/balance-scale.js "$@"
fi
[ "$(id -u)" = 0 ] || {
  echo 'npm run bench makes network namespaces and containers: run it as root (sudo npm run bench).' >&2
  exit 1
}
bash deploy/setup/install.sh peer
# A run that is interrupted leaves nothing either.
labs='shoalbench shoalbench3 shoalmany shoalspread shoalspreaddk shoalbalance shoalhttpbench shoalfollowb'
labs+=' shoalcipher shoalrenew shoalbuilds shoalbenchlogs shoaldeploy shoaldeploydk shoallayersb'
program=main
if [ "${1:-}" = soak ] || [ "${1:-}" = idle ]; then
  labs=shoal$1
  program=$1
  shift
fi
remove_labs() { for lab in $labs; do LAB=$lab bash deploy/lab/lab.sh down; done; }
trap remove_labs EXIT
node --no-warnings "dist/test/bench/$program.js" "$@"
