#!/bin/sh
# A lab reaches no registry, so Bundler uses Debian's gems. Its configuration file overrides the Dockerfile's variables.
printf 'BUNDLE_DEPLOYMENT: "false"\nBUNDLE_PATH__SYSTEM: "true"\n' >"$BUNDLE_APP_CONFIG/config"
# Debian has the library Bootsnap without its command, which only fills a cache.
[ "$1 $2" != "exec bootsnap" ] || exit 0
[ "$1" != install ] || set -- "$@" --local
exec /usr/bin/bundle "$@"
