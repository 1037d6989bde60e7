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
echo 'The cluster is gone: no process, namespace, mount, cgroup or file of it is left.'
