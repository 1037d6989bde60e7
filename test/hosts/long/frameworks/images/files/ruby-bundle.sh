#!/bin/sh
# A lab reaches no registry, so Bundler uses Debian's gems. Its configuration file overrides the Dockerfile's variables.
printf 'BUNDLE_DEPLOYMENT: "false"\nBUNDLE_PATH__SYSTEM: "true"\n' >"$BUNDLE_APP_CONFIG/config"
[ "$1" != install ] || set -- "$@" --local
exec /usr/bin/bundle "$@"
