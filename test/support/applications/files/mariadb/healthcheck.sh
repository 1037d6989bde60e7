#!/bin/bash
# The two usual checks of the official image's script.
set -e
for check; do
  case $check in
    --connect) mariadb-admin -u healthcheck -h 127.0.0.1 ping ;;
    --innodb_initialized) mariadb -u healthcheck -e 'SHOW ENGINES' | grep -E '^InnoDB.(DEFAULT|YES)' ;;
    *) echo "This image lacks the check $check." >&2; exit 1 ;;
  esac
done
