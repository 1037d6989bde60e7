#!/usr/bin/env bash
# start.sh WHAT [OPTION…]: installs and builds what the tests need, then runs them (main.ts).
set -uo pipefail
cd "$(dirname "$0")/../../.." || exit
case ${1:-} in long | landing | overflow | upgrade | all | ci) level=peer ;; *) level='test' ;; esac
bash deploy/setup/install.sh $level || {
  echo 'failed: the installation or the build'
  echo '0 passed, 1 failed'
  exit 1
}
exec node dist/test/support/runner/main.js "$@"
