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
