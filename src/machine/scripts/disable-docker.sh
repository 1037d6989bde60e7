#!/bin/sh
# SOCKET: stops dockerd for good.
set -e
for unit in docker.socket docker.service snap.docker.dockerd.service; do
  if systemctl cat "$unit" >/dev/null 2>&1; then systemctl disable --now "$unit"; fi
done
# systemd leaves the socket's file behind, which containers that mount it would get instead of Shoal's.
if [ ! -L "$1" ]; then rm -f "$1"; fi
