#!/bin/bash
# Runs RabbitMQ's programs as its own user. The server itself reads RABBITMQ_DEFAULT_USER at its first start.
set -eo pipefail
# shellcheck source=/dev/null
source /usr/local/lib/entrypoint-steps.sh

[[ $1 != rabbitmq* ]] || continue_as rabbitmq "$RABBITMQ_DATA_DIR" "$@"
exec "$@"
