#!/bin/sh
# STAGE HOST-NAME ro|rw SPARSE-LIST [PATH FOLDER]… -- COMMAND…
# Runs in namespaces of its own, so the credentials and the mounts are visible to restic alone and end with it.
# A PATH without a slash is a volume. Any other is a folder in one, which FOLDER covers.
# Input: lines of name and base64, an empty line, the list of sparse files. Descriptor 3 is the standard error for ssh.
set -e
umask 077
echo 0 2>/dev/null >/proc/self/oom_score_adj || true
printf %s "$2" 2>/dev/null >/proc/sys/kernel/hostname || hostname "$2"
mount -n -t tmpfs -o mode=700 tmpfs "$1"
cd -P "$1"
stage=$PWD mode=$3 sparse_list=$4
shift 4
mkdir .settings
while read -r name content && [ -n "$name" ]; do printf %s "$content" | base64 -d >".settings/$name"; done
cat >"$sparse_list"
# A container may replace a folder with a symbolic link at any time, so a path is resolved once, and then checked.
enter() {
  cd -P "$1"
  [ "$PWD" = "$1" ] || { echo "$1 is no longer a folder" >&2 && exit 1; }
}
while [ "$1" != -- ]; do
  case $1 in
    */*)
      enter "$2"
      exec 4<.
      enter "$stage/$1"
      mount -n --no-canonicalize --bind /proc/self/fd/4 .
      cd "$stage"
      ;;
    *)
      mkdir "$1"
      mount -n -o "bind,$mode" "$2" "$1"
      ;;
  esac
  shift 2
done
shift
exec "$@" 3>&2 4<&-
