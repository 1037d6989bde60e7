#!/bin/bash
# Sets up an empty data folder. As in the official image, an interrupted setup is never resumed.
set -eo pipefail
# shellcheck source=/dev/null
source /usr/local/lib/entrypoint-steps.sh

literal() { local text=${1//\\/\\\\}; echo "'${text//\'/\'\'}'"; }

accounts_sql() {
  local root user; root=$(literal "$MARIADB_ROOT_PASSWORD"); user=$(literal "$MARIADB_USER")
  echo "DROP USER IF EXISTS root@'127.0.0.1', root@'::1', root@'$HOSTNAME';"
  echo "ALTER USER root@localhost IDENTIFIED BY $root;"
  echo "GRANT ALL ON *.* TO root@'${MARIADB_ROOT_HOST:-%}' IDENTIFIED BY $root WITH GRANT OPTION;"
  echo "CREATE USER healthcheck@'127.0.0.1', healthcheck@localhost;"
  [ -z "$MARIADB_DATABASE" ] || echo "CREATE DATABASE \`$MARIADB_DATABASE\`;"
  [ -n "$MARIADB_USER" ] && [ -n "$MARIADB_PASSWORD" ] || return 0
  echo "CREATE USER $user IDENTIFIED BY $(literal "$MARIADB_PASSWORD");"
  [ -z "$MARIADB_DATABASE" ] || echo "GRANT ALL ON \`${MARIADB_DATABASE//_/\\_}\`.* TO $user;"
}

set_up() {
  if [ -n "$MARIADB_RANDOM_ROOT_PASSWORD" ]; then
    MARIADB_ROOT_PASSWORD=$(openssl rand -hex 16)
    export MYSQL_ROOT_PASSWORD=$MARIADB_ROOT_PASSWORD
    echo "The password of root is $MARIADB_ROOT_PASSWORD"
  fi
  [ -n "$MARIADB_ROOT_PASSWORD$MARIADB_ALLOW_EMPTY_ROOT_PASSWORD$MYSQL_ALLOW_EMPTY_PASSWORD" ] ||
    fail 'A new database needs MARIADB_ROOT_PASSWORD.'
  check_first_start_folder
  mariadb-install-db --rpm --skip-test-db --skip-name-resolve --auth-root-authentication-method=normal "${@:2}"
  # This server has only its socket, so other containers cannot reach it.
  "$@" --skip-networking &
  local server=$!
  until mariadb-admin -u root ping &>/dev/null; do kill -0 $server; sleep 0.2; done
  accounts_sql | mariadb -u root
  run_first_start_files env MYSQL_PWD="$MARIADB_ROOT_PASSWORD" mariadb -u root --database="$MARIADB_DATABASE"
  kill $server
  wait $server
  echo 'First start: done'
}

[[ $1 != -* ]] || set -- mariadbd "$@"
if [[ ! $1 =~ ^(mariadbd|mysqld)$ ]] || asks_for_help "$@"; then exec "$@"; fi
for setting in ROOT_PASSWORD RANDOM_ROOT_PASSWORD ROOT_HOST DATABASE USER PASSWORD; do
  own=MARIADB_$setting older=MYSQL_$setting
  read_settings $own $older
  value=${!own:-${!older}}
  export "$own=$value" "$older=$value"
done
# The server lists its settings, and fails here if one is wrong.
data=$("$@" --verbose --help | awk '$1 == "datadir" { print $2 }')
continue_as mysql "$data" "$@"
if [ -d "$data/mysql" ]; then echo 'The data folder exists: no setup'; else set_up "$@"; fi
unset {MARIADB,MYSQL}_{ROOT_,}PASSWORD
exec "$@"
