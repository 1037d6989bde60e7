#!/bin/bash
# Stands in for `pip install` without a registry: checks that Debian's packages are there, whatever their versions.
set -eo pipefail
[ "$1" = install ] || { echo 'This image has only pip install.' >&2; exit 1; }
for word in "${@:2}"; do
  if [ -f "$word" ]; then cat "$word"; else echo "$word"; fi
done | grep -oE '^[[:alnum:]_]+' | while read -r name; do python3 -c "import $name"; done
