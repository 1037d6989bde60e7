#!/bin/sh
# Runs the scripts in /docker-entrypoint.d before the server.
set -e
[ "$1" = nginx ] || exec "$@"
for script in /docker-entrypoint.d/*.sh; do [ ! -x "$script" ] || "$script"; done
exec "$@"
