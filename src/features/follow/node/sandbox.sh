#!/bin/sh
# sandbox.sh ROOT USER FOLDER COMMAND…: the first process of new namespaces. Makes a file system in memory at ROOT, and
# runs the command in it. Standard input begins with the paths and texts of files, a line each, up to an empty line;
# the rest is the command's. The file /tmp/fstab names the mounts.
set -eu
root=$1 user=$2 folder=$3
shift 3
mount -n -t tmpfs -o size=16m,mode=755,nosuid sandbox "$root"
mkdir -m 1777 "$root/tmp"
# What a repository makes large ends before the daemon does.
echo 500 >/proc/self/oom_score_adj || true
while IFS= read -r path && [ -n "$path" ]; do
  IFS= read -r text
  [ -d "$root${path%/*}" ] || mkdir -p "$root${path%/*}"
  printf '%b' "$text" >"$root$path"
done
# One process for all mounts, since each push waits for several sandboxes.
mount -n --all --fstab "$root/tmp/fstab"
rm "$root/tmp/fstab"
# Not by exec: a change of user would cancel the signal that ends this process with its parent.
status=0
setpriv --no-new-privs unshare --root "$root" --wd "$folder" --setgid "$user" --setuid "$user" -- "$@" || status=$?
exit $status
