#!/usr/bin/env bash
# Installs the system packages that are missing (packages.txt). In a checkout, it then installs npm's and builds.
#   install.sh           what running needs
#   install.sh try       the same, but it continues without packages that it cannot install; for npm test
#   install.sh test      and what the suite "full" needs; Docker 28 is unpacked into ~/.cache/shoal, not installed
#   install.sh peer      and what the long tests need: Docker 20.10, SDKs, a browser, backup servers
#   install.sh bench     what running needs, and etcd, for comparison (npm run bench:raft)
#   install.sh machine   only what deploy/lab/machine.sh needs
#   install.sh arm64     only what its arm64 machine needs beside that, and the package for it
#   install.sh wine      only Wine, for the tests of Windows
#   install.sh release   only what npm run release needs for this machine's architecture
#   install.sh list      only print the packages that building and running need
#   install.sh required  only print the programs, libraries and headers that the demo requires and this machine lacks
set -euo pipefail
cd "$(dirname "$0")/../.."
PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin
level=${1:-run}

fail() { echo "$*" >&2; exit 1; }
has() { command -v "$1" >/dev/null; }
# shellcheck source=deploy/setup/apt.sh
. deploy/setup/apt.sh

# rows_of GROUP…: each package's row, after the name of its group.
rows_of() {
  awk -v groups=" $* " '
    /^\[/ { group = substr($1, 2, length($1) - 2) }
    /^[a-z]/ && index(groups, " " group " ") { print group, $0 }' deploy/setup/packages.txt
}

# is_present PACKAGE PROVIDES
is_present() {
  [[ $dpkg_names != *" $1 "* ]] || return 0
  case $2 in
    -) return 1 ;;
    /*) [ -e "$2" ] ;;
    *.h) "${CC:-cc}" -E - <<<"#include <$2>" &>/dev/null ;;
    *.so.*) [[ $(ldconfig -p 2>/dev/null) = *"$2 "* ]] ;;
    *) has "$2" ;;
  esac
}

# Sets `missing` to the packages, `plan` to a line for each, and `required` to what the level cannot do without.
find_missing() {
  local group package provides reason
  dpkg_names=" $(installed_names) " missing=() plan=() required=()
  while read -r group package provides reason; do
    if [[ " ${missing[*]} " = *" $package "* ]] || is_present "$package" "$provides"; then continue; fi
    missing+=("$package")
    plan+=("$(printf '  %-16s %s' "$package" "$reason")")
    # One runtime is enough.
    if [ "$group" = extra ] || { [[ $package =~ ^(crun|runc)$ ]] && { has crun || has runc; }; }; then continue; fi
    if [ "$provides" = - ]; then required+=("$package"); else required+=("$provides"); fi
  done < <(rows_of "${groups[@]}")
}

confirm_plan() {
  local answer
  printf '%s\n' 'Setup will install these packages and their dependencies with apt:' "${plan[@]}" \
    'It removes no package, and neither starts nor enables a service.'
  [[ -t 0 && -t 2 && -z ${CI:-} ]] || return 0
  read -r -p 'Continue? [Y/n] ' answer || answer=no
  [[ ${answer,,} =~ ^(y|yes)?$ ]] || fail 'Nothing was changed.'
}

may_continue() { [[ $level = try || ${#required[@]} = 0 ]]; }

install_missing() {
  if has apt-get && [ "$(id -u)" = 0 ]; then
    confirm_plan
    install_packages "${missing[@]}" || may_continue || exit 1
  elif may_continue; then
    echo "Continuing without these packages, because installing them needs root and apt: ${missing[*]}"
  elif has apt-get; then
    fail "Run this with sudo, or first install the missing packages: ${missing[*]}"
  else
    fail "This system has no apt, so first install these programs, libraries and headers yourself: ${required[*]}"
  fi
}

# An installed package has everything built.
build=''; [ ! -e tsconfig.json ] || build=build
case $level in
  run | try) groups=(run extra "$build") ;;
  test | bench) groups=(run extra "$build" "$level") ;;
  peer) groups=(run extra "$build" test peer); [ "$(uname -m)" != x86_64 ] || groups+=(wine) ;;
  machine | arm64 | wine | release) groups=("$level") build='' ;;
  list) rows_of run extra build | cut -d' ' -f2 | xargs; exit ;;
  required) groups=(run build); find_missing; echo "${required[*]}"; exit ;;
  *) fail "unknown level $level: see the head of $0" ;;
esac

if [ "$build" ]; then
  { has node && has npm; } || fail 'Shoal needs Node.js and npm: install version 24 from https://nodejs.org/en/download'
  node deploy/setup/check-node.cjs --linux
fi
find_missing
[ ${#missing[@]} = 0 ] || install_missing
[ "$build" ] || exit 0
programs=$(mktemp -d)
trap 'rm -rf "$programs"' EXIT
PATH=$(bash deploy/setup/declared-path.sh "$programs") node deploy/setup/build.mjs
case $level in test | peer) node dist/test/support/unpack-tools-main.js "$level" ;; esac
