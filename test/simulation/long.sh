#!/usr/bin/env bash
# npm run sim:long: the long run of the simulator (docs/architecture/testing.md): a billion steps of the Raft core and
# 2,000 clusters, in two threads. It takes about 40 minutes on two quiet cores.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit
status=0
simulate() {
  node dist/test/simulation/main.js "$@" --from "${SIM_FROM:-10000000}" --workers "${SIM_WORKERS:-2}" --events
}
simulate --rung core --steps "${SIM_STEPS:-1e9}" || status=1
if [ "${SIM_CLUSTERS:-2000}" != 0 ]; then
  simulate --rung cluster --seeds "${SIM_CLUSTERS:-2000}" --faulty 60 || status=1
fi
exit $status
