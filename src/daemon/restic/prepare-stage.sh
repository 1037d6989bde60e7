#!/bin/sh
# STAGE ro|rw SPARSE-LIST [NAME FOLDER]… -- COMMAND…
# Runs in a mount namespace of its own, so the credentials and the mounts are visible to restic alone and end with it.
# Input: lines of name and base64, an empty line, the list of sparse files. Descriptor 3 is the standard error for ssh.
set -e
umask 077
echo 0 2>/dev/null >/proc/self/oom_score_adj || true
mount -n -t tmpfs -o mode=700 tmpfs "$1"
cd "$1"
mode=$2 sparse_list=$3
shift 3
mkdir .settings
while read -r name content && [ -n "$name" ]; do printf %s "$content" | base64 -d >".settings/$name"; done
cat >"$sparse_list"
while [ "$1" != -- ]; do
  mkdir "$1"
  mount -n -o "bind,$mode" "$2" "$1"
  shift 2
done
shift
exec "$@" 3>&2
