#!/usr/bin/env bash
# npm run stop, or shoal demo --stop: takes the cluster of npm start down and removes every trace of it.
set -euo pipefail
cd "$(dirname "$0")/../.."
# shellcheck source=deploy/setup/sudo.sh
. deploy/setup/sudo.sh
stop=${SHOAL:+$SHOAL demo --stop}
need_root "${stop:-npm run stop}"
export LAB=${LAB:-shoal}
deploy/lab/lab.sh down
# A cgroup stays while it has a process, such as one that hangs on a disk. All other leftovers fail the command above.
left=$(find /sys/fs/cgroup -type d -name "$LAB-lab*" -prune 2>/dev/null || true)
if [ "$left" ]; then
  printf '%s\n' 'These cgroups are left; run this again once their processes have ended:' "$left" >&2
  exit 1
fi
echo 'The cluster is gone: no process, namespace, mount, cgroup or file of it is left.'
