#!/usr/bin/env bash
# npm run lint:scripts: shellcheck and luacheck on all shell and Lua files.
set -euo pipefail
cd "$(dirname "$0")/../.."
sources() { find .ci agent deploy manager proto src test -name node_modules -prune -o -name dist -prune -o "$@"; }

# Programs without an extension are known by their first line.
mapfile -t shell < <(
  sources -name '*.sh' -print
  sources -type f ! -name '*.*' -exec awk '/^#!.*[ \/](ba)?sh( |$)/ { print FILENAME } { nextfile }' {} +
)
mapfile -t lua < <(sources -name '*.lua' -print)
status=0
shellcheck "${shell[@]}" || status=1
# HAProxy has Lua 5.3 and these globals, and passes arguments that not every function needs.
luacheck --quiet --no-color --std lua53 --no-self --read-globals core filter Map Regex -- "${lua[@]}" || status=1
exit "$status"
