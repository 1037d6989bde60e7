#!/usr/bin/env bash
# check-host.sh COMMAND: fails with the remedy if COMMAND cannot run a lab of hosts here. It changes nothing.
set -euo pipefail
# shellcheck source=deploy/setup/sudo.sh
. "$(dirname "$0")/sudo.sh"
LEAST_KERNEL=5.14
CGROUPS=/sys/fs/cgroup

refuse() {
  echo "$1: use a Debian virtual machine, or for the demo, \"npm run start:docker\" on a computer with Docker." >&2
  exit 1
}

getconf GNU_LIBC_VERSION &>/dev/null || refuse 'Shoal needs Linux with glibc'
[[ $(uname -m) =~ ^(x86_64|aarch64)$ ]] || refuse 'Shoal needs an amd64 or arm64 processor'
printf '%s\n' $LEAST_KERNEL "$(uname -r)" | sort -CV || refuse "Shoal needs Linux $LEAST_KERNEL or later"
need_root "${1:?the command}"
unshare --net --mount --uts mount -t sysfs sysfs /sys 2>/dev/null ||
  refuse 'Namespaces cannot be created here, as in an unprivileged container'
[[ -w $CGROUPS/cgroup.procs || -w $CGROUPS/pids/cgroup.procs ]] || refuse 'Cgroups cannot be created here'
# With cgroup v2, a container's root cgroup cannot pass controllers on while it has processes of its own.
[[ ! -e $CGROUPS/cgroup.type || -z $(<$CGROUPS/cgroup.procs) ]] || refuse 'This container cannot nest cgroups'
