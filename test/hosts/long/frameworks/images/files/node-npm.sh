#!/bin/sh
# A lab reaches no registry, so `npm ci` fetches what npm has installed from the same lock file outside the lab.
set -e
[ "$1" = ci ] || exec node /usr/local/lib/node_modules/npm/bin/npm-cli.js "$@"
wget -qO- http://10.99.0.254:8000/shop/package-lock.json | cmp - package-lock.json
wget -qO- http://10.99.0.254:8000/node_modules.tar | tar -x
