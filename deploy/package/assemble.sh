#!/usr/bin/env bash
# bash SOURCE/deploy/package/assemble.sh ARCH DOWNLOADS FORMAT…: compiles the monitor of a package source (source.mjs),
# and writes a package of each format (deb, rpm) into the working directory. DOWNLOADS is the folder of download.mjs.
# With SHOAL_MONITOR=FOLDER (agent/monitor of an installed package) and SHOAL_STRIP=0, it needs no build tools.
set -euo pipefail
shopt -s inherit_errexit
umask 022
export LC_ALL=C.UTF-8 TZ=UTC SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(date +%s)}
arch=$1 downloads=$2
here=$(cd "$(dirname "$0")" && pwd)
source=${here%/deploy/package}
# Who makes the package, as Debian's own tools have it.
maintainer="${DEBFULLNAME:-The Shoal developers} <${DEBEMAIL:-shoal@localhost}>"
level=${ZSTD_CLEVEL:-19}

fail() { echo "$1" >&2; exit 1; }
# shellcheck source=deploy/package/tree.sh
. "$here/tree.sh"
# shellcheck source=deploy/package/deb.sh
. "$here/deb.sh"
# shellcheck source=deploy/package/rpm.sh
. "$here/rpm.sh"

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
write_tree "$arch" "$work/tree"
# A server may have no Node.js but that of the package.
[ "$arch" != "$(dpkg --print-architecture)" ] || PATH=$work/tree/usr/lib/shoal/bin:$PATH
version=$(node -p 'require(process.argv[1]).version' "$source/package.json")
# dpkg and rpm sort 1.0.0~rc.1 before 1.0.0.
package_version=${version/-/\~}
# Each format changes its tree, so all but the last get a copy.
for format in "${@:3:$#-3}"; do
  cp -a "$work/tree" "$work/root"
  "write_$format" "$arch" "$work/root"
  rm -rf "$work/root"
done
"write_${!#}" "$arch" "$work/tree"
