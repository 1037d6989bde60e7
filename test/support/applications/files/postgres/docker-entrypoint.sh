#!/bin/bash
# Sets up an empty data folder. As in the official image, an interrupted setup is never resumed.
set -eo pipefail
# shellcheck source=/dev/null
source /usr/local/lib/entrypoint-steps.sh

sql() { PGHOST='' psql -X -v ON_ERROR_STOP=1 -U "$POSTGRES_USER" "$@"; }

set_up() {
  local method=$POSTGRES_HOST_AUTH_METHOD
  local -x PGPASSWORD=${PGPASSWORD:-$POSTGRES_PASSWORD}
  [ -n "$POSTGRES_PASSWORD" ] || [ "$method" = trust ] || fail 'A new database needs POSTGRES_PASSWORD.'
  check_first_start_folder
  # The variable has shell words, which may be quoted.
  local -a options="($POSTGRES_INITDB_ARGS)"
  initdb -U "$POSTGRES_USER" --pwfile <(echo "$POSTGRES_PASSWORD") "${options[@]}"
  echo "host all all all ${method:-$(postgres -C password_encryption "$@")}" >>"$PGDATA/pg_hba.conf"
  # This server has only its socket, so other containers cannot reach it.
  pg_ctl start --wait -o "${*@Q} -c listen_addresses= -p ${PGPORT:-5432}"
  [[ $POSTGRES_DB =~ ^(postgres|template[01])$ ]] ||
    sql -d postgres -v name="$POSTGRES_DB" <<<'CREATE DATABASE :"name"'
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
