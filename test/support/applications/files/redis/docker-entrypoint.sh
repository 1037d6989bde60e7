#!/bin/bash
# Runs the server as its own user.
set -eo pipefail
# shellcheck source=/dev/null
source /usr/local/lib/entrypoint-steps.sh

case $1 in -* | *.conf) set -- redis-server "$@" ;; esac
if [ "$1" != redis-server ] || asks_for_help "$@"; then exec "$@"; fi
continue_as redis . "$@"
# Its files are private, unless the container has a mask of its own.
[ "$(umask)" != 0022 ] || umask 077
# The official build has this default compiled in, so options and the configuration file override it.
[[ $* == *--protected-mode* ]] || grep -qs '^protected-mode' -- "${2:-}" || set -- "$@" --protected-mode no
exec "$@"
