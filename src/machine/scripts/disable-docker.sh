#!/bin/sh
# SOCKET SHOAL_SOCKET: stops dockerd for good, and gives its socket to Shoal.
set -e
for unit in docker.socket docker.service snap.docker.dockerd.service; do
  if systemctl cat "$unit" >/dev/null 2>&1; then systemctl disable --now "$unit"; fi
done
# containerd stays if it has namespaces of other programs, such as Kubernetes.
if systemctl -q is-active containerd.service && namespaces=$(ctr namespaces list -q 2>/dev/null); then
  if ! echo "$namespaces" | grep -qvxE '|moby|moby_history|plugins\.moby'; then
    systemctl disable --now containerd.service
  fi
fi
# With this file, the daemon creates the link at each start although dockerd is still installed.
mkdir -p /etc/shoal
: >/etc/shoal/replaces-dockerd
ln -sfn "$2" "$1"
