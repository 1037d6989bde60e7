#!/bin/sh
# FILE: replaces daemon.json by standard input, if that is valid, and restarts the daemon.
set -e
new=$1.new
trap 'rm -f "$new"' EXIT
cat >"$new"
shoal daemon --validate --config-file "$new" >&2
mv "$new" "$1"
systemctl restart shoal.service
