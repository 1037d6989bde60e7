#!/bin/bash
# Sets up an empty data folder. As in the official image, an interrupted setup is never resumed.
set -eo pipefail
# shellcheck source=/dev/null
source /usr/local/lib/entrypoint-steps.sh

sql() { PGHOST='' psql -X -v ON_ERROR_STOP=1 -U "$POSTGRES_USER" "$@"; }

set_up() {
  local method=${POSTGRES_HOST_AUTH_METHOD:-scram-sha-256}
  [ -n "$POSTGRES_PASSWORD" ] || [ "$method" = trust ] || fail 'A new database needs POSTGRES_PASSWORD.'
  # shellcheck disable=SC2086 # a list of words
  initdb -U "$POSTGRES_USER" --pwfile <(echo "$POSTGRES_PASSWORD") $POSTGRES_INITDB_ARGS
  echo "host all all all $method" >>"$PGDATA/pg_hba.conf"
  # This server has only its socket, so other containers cannot reach it.
  pg_ctl start --wait -o "${*@Q} -c listen_addresses= -p 5432"
  [ "$POSTGRES_DB" = postgres ] || sql -d postgres -v name="$POSTGRES_DB" <<<'CREATE DATABASE :"name"'
  run_first_start_files sql -d "$POSTGRES_DB"
  pg_ctl stop --wait -m fast
  echo 'First start: done'
}

[[ $1 != -* ]] || set -- postgres "$@"
if [ "$1" != postgres ] || asks_for_help "$@"; then exec "$@"; fi
read_settings POSTGRES_{PASSWORD,USER,DB,INITDB_ARGS}
export POSTGRES_USER=${POSTGRES_USER:-postgres}
export POSTGRES_DB=${POSTGRES_DB:-$POSTGRES_USER}
continue_as postgres "$PGDATA" "$@"
chmod 700 "$PGDATA" || true
if [ -s "$PGDATA/PG_VERSION" ]; then echo 'The data folder exists: no setup'; else set_up "${@:2}"; fi
exec "$@"
