#!/bin/bash
# Copies WordPress into a folder that lacks it, with a configuration that reads the WORDPRESS_ variables.
set -eo pipefail

[ "$1" = php-fpm ] || exec "$@"
[ -e index.php ] || [ -e wp-includes/version.php ] || cp -a /usr/src/wordpress/. .
if [ ! -s wp-config.php ] && [ -n "${!WORDPRESS_*}" ]; then
  sed "s/RANDOM_SEED/$(openssl rand -hex 32)/" /usr/src/wordpress/wp-config-docker.php >wp-config.php
fi
exec "$@"
