#!/bin/sh
# Prints KEY=VALUE lines for the checks of a host, and changes nothing.
# shellcheck source=/dev/null
[ ! -e /etc/os-release ] || . /etc/os-release
echo "system=$PRETTY_NAME"
! command -v apt-get >/dev/null || echo "architecture=$(dpkg --print-architecture)"
[ -d /run/systemd/system ] || echo missing=systemd
grep -q ' cgroup2\? ' /proc/mounts || echo missing=cgroups
grep -qw overlay /proc/filesystems || modprobe -n overlay 2>/dev/null || echo missing=overlayfs
echo "boot=$(cat /proc/sys/kernel/random/boot_id) $(cat /etc/machine-id 2>/dev/null)"
for folder in /usr/lib /var/tmp /var/lib /var/lib/shoal; do
  [ ! -d "$folder" ] || df -Pk "$folder" | awk 'NR == 2 { print "free=" $4 }'
done
if command -v ip >/dev/null; then
  ip -o address show scope global | awk '$2 !~ /^(docker|br-|shoal|sh[bv])/ && !/ (temporary|deprecated) / {
    sub("/.*", "", $4); print "address=" $4 }'
else for address in $(hostname -I); do echo "address=$address"; done; fi
dpkg-query -W -f='${db:Status-Status} ${Version}\n' shoal 2>/dev/null | sed -n 's/^installed /shoal=/p'
if command -v dockerd >/dev/null; then
  echo dockerd=yes
  ! systemctl -q is-active docker.service || echo "containers=$(docker -H unix:///var/run/docker.sock ps -aq | wc -l)"
fi
