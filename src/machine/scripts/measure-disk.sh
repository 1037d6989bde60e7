#!/bin/sh
# ROOT FOLDER…: prints the KiB that are free for ROOT, then those of each folder, or "elsewhere" for a mount or a link.
set -e
root=$1
shift
while [ ! -e "$root" ]; do root=$(dirname "$root"); done
df -Pk "$root" | awk 'NR == 2 { print $4 }'
for data; do
  if [ -L "$data" ] || mountpoint -q "$data"; then echo elsewhere
  else du -sk "$data" 2>/dev/null | awk '{ size = $1 } END { print size == "" ? 0 : size }'
  fi
done
