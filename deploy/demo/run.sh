#!/usr/bin/env bash
# The main process of the demo's container: starts the demo, and forwards the published port to its dashboard.
set -euo pipefail
CGROUPS=/sys/fs/cgroup

# With cgroup v2, only a cgroup without processes can pass its controllers on to the demo's containers.
if [ -e $CGROUPS/cgroup.type ]; then
  mkdir -p $CGROUPS/init
  mapfile -t pids <$CGROUPS/cgroup.procs
  for pid in "${pids[@]}"; do echo "$pid" >$CGROUPS/init/cgroup.procs; done
  sed 's/[^ ]\+/+&/g' $CGROUPS/cgroup.controllers >$CGROUPS/cgroup.subtree_control
fi

# bash handles a signal at once only while it is in `wait`.
trap 'exit 0' INT TERM
bash deploy/bin/start.sh &
wait $!
printf '\n%s\n' 'Run these commands in another terminal. Ctrl-C here removes the demo.'
# The dashboard listens only on the container's loopback interface.
socat TCP-LISTEN:7479,fork,reuseaddr "TCP:127.0.0.1:$DASHBOARD_PORT" &
wait $!
