#!/usr/bin/env bash
# npm run package [-- [--deb] [--rpm] [ARCH…]]: makes shoal_VERSION_ARCH.deb (the default) or shoal-VERSION-1.CPU.rpm,
# for this machine's architecture or those that are named (amd64, arm64). With SOURCE_DATE_EPOCH, the same sources and
# tools give the same bytes. ZSTD_CLEVEL=3 makes larger packages sooner.
set -euo pipefail
shopt -s inherit_errexit
cd "$(dirname "$0")/../.."
umask 022

fail() { echo "$1" >&2; exit 1; }
# shellcheck source=deploy/package/tree.sh
. deploy/package/tree.sh
command -v dpkg >/dev/null || fail 'Packages are made on Debian or Ubuntu. "shoal machine add" builds one on a server.'

formats=() architectures=()
for word; do
  case $word in --deb | --rpm) formats+=("${word#--}") ;; *) architectures+=("$word") ;; esac
done
[ ${#architectures[@]} -gt 0 ] || architectures=("$(dpkg --print-architecture)")
for arch in "${architectures[@]}"; do check_compiler "$arch"; done
[[ ${formats[*]} != *rpm* ]] || command -v rpmbuild >/dev/null || fail 'To make an rpm: apt-get install rpm'

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
node deploy/setup/build.mjs
node deploy/package/source.mjs "$work/source"
for arch in "${architectures[@]}"; do
  node "$work/source/deploy/package/download.mjs" "$arch" "$work/$arch"
  bash "$work/source/deploy/package/assemble.sh" "$arch" "$work/$arch" "${formats[@]:-deb}"
done
