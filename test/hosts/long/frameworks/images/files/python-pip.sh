#!/bin/sh
# Stands in for `pip install -r FILE` without a registry: checks that the image has the packages.
set -e
for file; do :; done
names=$(grep -oE '^[[:alnum:]_]+' "$file")
for name in $names; do python3 -c "import $name"; done
