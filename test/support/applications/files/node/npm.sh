#!/bin/bash
# Stands in for `npm install` without a registry: links the dependencies to Debian's packages, whatever their versions.
set -e
[[ $1 =~ ^(install|ci)$ ]] || { echo 'This image has only npm install and npm ci.' >&2; exit 1; }
names=$(node -p 'Object.keys(require("./package.json").dependencies ?? {}).join(" ")')
mkdir -p node_modules
for name in $names; do
  for folder in /usr/share/nodejs /usr/lib/*/nodejs; do
    [ ! -d "$folder/$name" ] || ln -sfn "$folder/$name" "node_modules/$name"
  done
  [ -e "node_modules/$name" ] || { echo "This image lacks the package $name." >&2; exit 1; }
done
