#!/bin/sh
# Arguments that name no program are for Node.js.
[ -x "$(which -- "$1")" ] || set -- node "$@"
exec "$@"
