#!/usr/bin/env bash
# Boots a machine's disk as a system container: its own systemd, sshd and apt on this machine's kernel and clock, at
# native speed. machine.sh calls it where SHOAL_MACHINE_CONTAINERS is set.
#
#   machine-container.sh boot I FOLDER    FOLDER/disk is the raw disk; the process in FOLDER/pid ends the container
set -euo pipefail
step=${1:?boot} i=${2:?machine} dir=${3:?folder}
lan=$LAB-lan
# Named like a host of lab.sh, which removes it, and its cgroups.
netns=$LAB-h$((100 + i))
cgroup=$LAB-lab/m$i
# Type, folder and options of this machine's cgroup hierarchies.
hierarchies() { awk '$3 ~ /^cgroup2?$/ && $2 ~ "^/sys/fs/cgroup" { print $3, $2, $4 }' /proc/mounts; }

boot() {
  if ! ip -n "$netns" link show eth0 >/dev/null 2>&1; then
    ip netns add "$netns"
    ip -n "$netns" link add eth0 type veth peer name "t$i" netns "$lan"
    ip -n "$lan" link set "t$i" master br0 up
  fi
  ip -n "$netns" link set eth0 up
  ip -n "$netns" address replace "10.99.0.$((100 + i))/24" dev eth0
  ip -n "$netns" route replace default via 10.99.0.254
  rm -f "$dir/console"
  # The parent stays in the lab's network, where `lab.sh down` finds it.
  setsid nsenter --net="/run/netns/$lan" unshare --pid --fork --kill-child bash "$0" isolate "$i" "$dir/" \
    </dev/null 7>&- 8>&- >"$dir/qemu.log" 2>&1 &
  echo $! >"$dir/pid"
  # Until then its command line changes, by which machine.sh tells that it runs.
  while [ ! -e "$dir/console" ] && kill -0 $! 2>/dev/null; do sleep 0.05; done
}

isolate() {
  local folder part file
  while read -r _ folder _; do
    for part in "${cgroup%/*}" "$cgroup"; do
      mkdir -p "$folder/$part"
      for file in cpuset.cpus cpuset.mems; do
        [[ $folder != */cpuset ]] || cat "$folder/$file" >"$folder/$part/$file"
      done
    done
    echo 0 >"$folder/$cgroup/cgroup.procs"
  done < <(hierarchies)
  exec nsenter --net="/run/netns/$netns" unshare --mount --uts --ipc --cgroup bash "$0" init "$i" "$dir"
}

init() {
  local root=$dir/root mounts type folder options device
  # crun refuses a hybrid layout.
  mounts=$(hierarchies | grep -v ' /sys/fs/cgroup/unified ')
  mkdir -p "$root"; mount -o loop "$dir/disk" "$root"; cd "$root"
  if [ ! -e "$dir/named" ]; then
    echo "m$i" >etc/hostname; printf '127.0.0.1 localhost\n127.0.1.1 m%s\n' "$i" >etc/hosts
    : >etc/fstab; tr -d - </proc/sys/kernel/random/uuid >etc/machine-id
    for unit in systemd-networkd.{service,socket} console-getty.service; do
      ln -sf /dev/null "etc/systemd/system/$unit"
    done
    touch "$dir/named"
  fi
  # Of the kernel's settings it may change only those of its own network, and it sees no disks.
  mount -t proc proc proc
  mount --bind proc/sys/net proc/sys/net; mount --rbind proc/sys proc/sys; mount -o remount,bind,ro proc/sys
  mount -t sysfs -o ro sysfs sys
  mount -t tmpfs -o mode=755 tmpfs sys/fs/cgroup
  while read -r type folder options; do
    mkdir -p ".$folder"; mount -t "$type" -o "$options" "$type" ".$folder"
  done <<<"$mounts"
  mount -t tmpfs -o mode=755 tmpfs dev
  for device in null zero full random urandom tty; do cp -a "/dev/$device" dev/; done
  mkdir dev/pts; mount -t devpts -o newinstance,ptmxmode=666 devpts dev/pts; ln -s pts/ptmx dev/ptmx
  touch "$dir/console" dev/console; mount --bind "$dir/console" dev/console
  mkdir -p old; pivot_root . old; umount -l /old; rmdir /old
  exec env -i container=lxc setpriv --bounding-set -sys_time,-sys_module,-sys_rawio,-mac_admin,-syslog \
    /sbin/init systemd.legacy_systemd_cgroup_controller=1
}

case $step in boot | isolate | init) "$step" ;; *) echo "unknown step $step: see the head of $0" >&2; exit 2 ;; esac
