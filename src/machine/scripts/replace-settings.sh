#!/bin/sh
# FILE: replaces daemon.json by standard input, and restarts the daemon. If that is not valid, it only prints why.
set -e
new=$1.new
trap 'rm -f "$new"' EXIT
cat >"$new"
said=$(shoal daemon --validate --config-file "$new" 2>&1) || { echo "${said:-the settings are not valid}"; exit 0; }
mv "$new" "$1"
systemctl restart shoal.service
