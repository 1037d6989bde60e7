#!/bin/sh
# ARCH, after package-manager.sh: reads a gzipped archive of the package source and its downloads from standard input,
# and prints the Debian package in base64. Build tools that the host lacks are installed, and removed again.
set -e
# Hardened hosts mount /tmp and /var/tmp with noexec.
folder=$(mktemp -d -p /var/lib shoal-build.XXXXXX)
# Unlike apt, dpkg removes nothing but these packages, and keeps one that another package has come to need.
remove_tools() {
  tools=$(sed -n 's/^Selecting previously unselected package \(.*\)\..*/\1/p' "$folder/apt.log")
  [ -n "$tools" ] || return 0
  # This waits for another apt's lock, which dpkg would not do.
  run_apt check || true
  echo "$tools" | xargs dpkg --purge
}
trap 'remove_tools >/dev/null 2>&1 || true; rm -rf "$folder"' EXIT
trap 'exit 1' HUP PIPE TERM
cd "$folder"
tar -xzmf -
# The cleanup of an interrupted run must not take the tools from this one.
exec 9>/run/shoal-build.lock
flock 9

# LOG COMMAND…
logged() {
  log=$1
  shift
  "$@" >"$log" 2>&1 </dev/null 9>&- || { echo 'cannot build the package:' >&2; tail -n 8 "$log" >&2; exit 1; }
}
# Ubuntu's needrestart would restart every service that uses an upgraded library.
export NEEDRESTART_SUSPEND=1
update_apt >/dev/null 2>&1 9>&- || true
logged apt.log run_apt install --no-remove --no-upgrade --no-install-recommends gcc libc6-dev libssl-dev make
# If the user has interrupted the command, this write fails and ends the script.
echo
logged build.log env TMPDIR="$folder" ZSTD_CLEVEL=3 bash source/deploy/package/assemble.sh "$1" "$folder/downloads" deb
base64 -w 0 shoal_*.deb
