#!/usr/bin/env bash
# Writes a root file system made of this machine's busybox as a tar: image.sh FILE
set -euo pipefail
root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT
mkdir -p "$root"/{bin,etc,tmp,root,proc,sys,dev,www}
chmod 755 "$root"
busybox=$(command -v busybox)
cp "$busybox" "$root/bin/busybox"
# Not every system links busybox statically, nor the monitor, which runs inside containers as their init.
for library in $(ldd "$busybox" "$(dirname "$0")/../../agent/monitor/shoal-monitor" 2>/dev/null |
  sed -n 's|.*[[:space:]]\(/[^ ]*\) (0x.*|\1|p'); do
  install -D "$library" "$root$library"
done
for applet in $("$busybox" --list); do [ "$applet" = busybox ] || ln -s busybox "$root/bin/$applet"; done
chmod 1777 "$root/tmp"
echo 'root:x:0:0:root:/root:/bin/sh' >"$root/etc/passwd"
echo 'root:x:0:' >"$root/etc/group"
tar -C "$root" --owner=0 --group=0 -cf "${1:?file to write}" .
