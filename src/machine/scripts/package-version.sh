#!/bin/sh
# FAMILY: reads a package from standard input, and prints its version.
set -e
file=$(mktemp -p /var/tmp shoal-package.XXXXXX)
trap 'rm -f "$file"' EXIT
trap 'exit 1' HUP PIPE TERM
cat >"$file"
if [ "$1" = apt ]; then dpkg-deb -f "$file" Version; else rpm -qp --nosignature --qf '%{VERSION}' "$file"; fi
