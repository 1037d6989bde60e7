#!/bin/sh
# URL SHA256: installs the package at a host's first boot. An empty checksum is not checked.
set -e
file=/var/tmp/shoal.deb
curl -fsSL --retry 5 -o "$file" "$1"
[ -z "$2" ] || echo "$2  $file" | sha256sum -c -
DEBIAN_FRONTEND=noninteractive apt-get -y -o DPkg::Lock::Timeout=900 install "$file" haproxy rsync restic
rm "$file"
systemctl disable --now haproxy
