#!/bin/sh
# sandbox.sh ROOT USER FOLDER COMMAND…: the first process of new namespaces. Makes a file system in memory at ROOT from
# the lines of standard input up to an empty one, and runs the command in it. The rest of the input is the command's.
set -eu
root=$1 user=$2 folder=$3
shift 3
mount -n -t tmpfs -o size=16m,mode=755,nosuid sandbox "$root"
mkdir -m 1777 "$root/tmp"
# What a repository makes large ends before the daemon does.
echo 500 >/proc/self/oom_score_adj || true
while read -r kind && [ -n "$kind" ]; do
  IFS= read -r path
  IFS= read -r from
  [ -d "$root${path%/*}" ] || mkdir -p "$root${path%/*}"
  if [ "$kind" = file ]; then
    (umask 077 && printf '%b' "$from" >"$root$path")
    chown "$user" "$root$path"
  else
    if [ -d "$from" ]; then mkdir -p "$root$path"; else : >"$root$path"; fi
    mount -n --bind -o "$kind,nosuid" "$from" "$root$path"
  fi
done
# Not by exec: a change of user would cancel the signal that ends this process with its parent.
status=0
setpriv --no-new-privs unshare --root "$root" --wd "$folder" --setgid "$user" --setuid "$user" -- "$@" || status=$?
exit $status
