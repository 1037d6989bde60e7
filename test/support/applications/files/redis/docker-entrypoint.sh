#!/bin/bash
# Runs the server as its own user.
set -eo pipefail
# shellcheck source=/dev/null
source /usr/local/lib/entrypoint-steps.sh

case $1 in -* | *.conf) set -- redis-server "$@" ;; esac
if [ "$1" != redis-server ] || asks_for_help "$@"; then exec "$@"; fi
continue_as redis . "$@"
# The official build has this default compiled in.
exec "$@" --protected-mode no
