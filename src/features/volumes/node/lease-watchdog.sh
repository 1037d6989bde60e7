#!/bin/sh
# FOLDER TOKEN: kills the processes of each container whose lease has ended. A process of its own, because containers
# outlive a dead daemon. It ends without leases, or when a new daemon's watchdog takes over.
# Files and processes may vanish at any time, which is no error. All else goes to standard error.
cd "$1" || exit

fence() {
  pids=$(find "$1" -name cgroup.procs -exec cat {} + 2>/dev/null)
  for pid in $pids; do
    kill -9 "$pid" 2>/dev/null || [ ! -e "/proc/$pid" ] || echo "cannot kill process $pid of $1" >&2
  done
  [ -z "$pids" ] || echo "the lease of container ${2%.lease} has ended: its processes were killed" >&2
}

while read -r token <owner && [ "$token" = "$2" ]; do
  read -r now _ </proc/uptime
  left=
  for lease in *.lease; do
    if ! read -r until cgroup 2>/dev/null <"$lease"; then
      [ ! -e "$lease" ] || echo "cannot read $1/$lease" >&2
    elif [ "${now%.*}" -lt "$until" ]; then
      left=1
    elif [ -d "$cgroup" ]; then
      left=1
      fence "$cgroup" "$lease"
    fi
  done
  [ -n "$left" ] || exit 0
  sleep 1
done
