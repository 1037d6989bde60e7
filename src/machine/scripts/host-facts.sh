#!/bin/sh
# Prints KEY=VALUE lines of what `machine add` must know besides check-host.sh, and changes nothing.
echo "boot=$(cat /proc/sys/kernel/random/boot_id) $(cat /etc/machine-id 2>/dev/null)"
for folder in /usr/lib /var/tmp /var/lib /var/lib/shoal; do
  [ ! -d "$folder" ] || df -Pk "$folder" | awk 'NR == 2 { print "free=" $4 }'
done
if command -v ip >/dev/null; then
  ip -o address show scope global | awk '$2 !~ /^(docker|br-|shoal|sh[bv])/ && !/ (temporary|deprecated) / {
    sub("/.*", "", $4); print "address=" $4 }'
else for address in $(hostname -I 2>/dev/null); do echo "address=$address"; done; fi
root=$(sed -n 's/.*"data-root" *: *"\([^"]*\)".*/\1/p' /etc/shoal/daemon.json 2>/dev/null || true)
[ ! -e "${root:-/var/lib/shoal}/swarm/state.json" ] || echo "cluster=${root:-/var/lib/shoal}"
# Docker's snap has no command dockerd, and a unit with another name.
snap=snap.docker.dockerd.service
if command -v dockerd >/dev/null || [ -e /etc/systemd/system/$snap ]; then
  echo dockerd=yes
  ! systemctl -q is-active docker.service $snap ||
    echo "containers=$(PATH=$PATH:/snap/bin docker -H unix:///var/run/docker.sock ps -aq | wc -l)"
fi
