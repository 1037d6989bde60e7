#!/bin/sh
# Prints KEY=VALUE lines on what else uses this host and how it is connected, and changes nothing.
if command -v ss >/dev/null; then ss -Hlntup | sed 's/^/socket=/'; else echo lacks=ss; fi
# Without its userland proxy, dockerd forwards ports that no socket shows under a container's name.
if systemctl -q is-active docker.service snap.docker.dockerd.service; then
  PATH=$PATH:/snap/bin docker -H unix:///var/run/docker.sock ps --format 'container={{.Names}} {{.Ports}}' || true
fi
if command -v ip >/dev/null; then
  ip -4 -o address show scope global | awk '{ print "near=" $4 }'
  ip -4 -o route show table all type unicast | sed 's/^/route=/'
  ip -6 route show table all default 2>/dev/null | sed 's/^/route6=/'
  [ ! -e /sys/class/net/docker_gwbridge ] || echo swarm=yes
  # The device ends with its namespace.
  unshare -n ip link add probe type wireguard 2>/dev/null ||
    { [ -x /usr/bin/wireguard-go ] && [ -e /dev/net/tun ]; } || echo lacks=wireguard
fi
cat /etc/resolv.conf /run/systemd/resolve/resolv.conf 2>/dev/null | awk '$1 == "nameserver" { print "near=" $2 "/32" }'
sed -n 's/.*"data-root" *: *"\([^"]*\)".*/root=\1/p' /etc/shoal/daemon.json 2>/dev/null || true
# Only local file systems, since a server may hang.
types=ext2,ext3,ext4,xfs,btrfs,zfs,f2fs
findmnt -rnb -t $types -O rw -o TARGET,AVAIL 2>/dev/null | while read -r point free; do
  case $point in /run/* | /snap/* | /var/snap/*) continue ;; esac
  [ ! -d "$point" ] || echo "mounted=$point $free"
done
findmnt -rn --fstab -t $types,auto,none -o TARGET,OPTIONS 2>/dev/null |
  awk '$2 !~ /(^|,)noauto(,|$)/ { print "fstab=" $1 }'
lsblk -rnbpd -o NAME,TYPE,RO,SIZE 2>/dev/null | while read -r device type is_read_only size; do
  if [ "$type $is_read_only" != 'disk 0' ] || [ ! -b "$device" ]; then continue; fi
  # A pool of ZFS or Ceph, and a second device of btrfs, are in use without a mount point.
  lsblk -rn -o MOUNTPOINT,FSTYPE "$device" | grep -qE '^[/[]|zfs_member|ceph|btrfs' || echo "unused=$device $size"
done
