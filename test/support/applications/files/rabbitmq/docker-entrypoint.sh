#!/bin/bash
# Runs RabbitMQ's programs as its own user. The server itself reads RABBITMQ_DEFAULT_USER at its first start.
set -eo pipefail
# shellcheck source=/dev/null
source /usr/local/lib/entrypoint-steps.sh

# Only the server takes the files over. Health checks and other tools leave them alone.
[ "$1" != rabbitmq-server ] || continue_as rabbitmq "$RABBITMQ_DATA_DIR" "$@"
[[ $1 != rabbitmq* || $EUID != 0 ]] || exec gosu rabbitmq "$0" "$@"
for name in RABBITMQ_DEFAULT_{USER,PASS}_FILE RABBITMQ_VM_MEMORY_HIGH_WATERMARK ${!RABBITMQ_SSL_@}; do
  [ -z "${!name:-}" ] || fail "$name is no longer supported: use a configuration file."
done
exec "$@"
