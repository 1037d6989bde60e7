#!/bin/sh
# FROM TO LOCK KEPT: copies a volume's folder. KEPT is empty on the way to Shoal. On the way back to Docker it gets the
# data from before the move, in case Shoal's is damaged; "kept" is printed if there is any.
set -e
from=$1 to=$2 kept=$4

# Waits for the script of a killed run, which goes on without its SSH connection.
exec 9<"$3"
flock 9
# Fills a folder beside the target, then renames it, so the target is never half a copy.
new="$to.incoming"
rm -rf "$new"
trap 'rm -rf "$new"' EXIT
# `cp -a` alone ignores attributes that it cannot set.
copy() { cp -a --preserve=xattr --reflink=auto -T "$from" "$new"; }

if [ -z "$kept" ]; then
  copy
else
  # Hard links need neither time nor space, so a full disk cannot prevent the way back. Shoal's names for the files are
  # removed before Docker starts.
  cp -al --preserve=xattr -T "$from" "$new" 2>/dev/null || { rm -rf "$new"; copy; }
fi
sync -f "$new"
if [ -z "$kept" ] || [ -e "$kept" ]; then
  rm -rf "$to"
elif [ -e "$to" ]; then
  rmdir "$to" 2>/dev/null || mv -T "$to" "$kept"
fi
mv -T "$new" "$to"
sync -f "$to"
if [ -e "$kept" ]; then echo kept; fi
