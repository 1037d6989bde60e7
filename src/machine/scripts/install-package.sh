#!/bin/sh
# FAMILY BYTES, after package-manager.sh: reads a package from standard input and installs it, unless the same files are
# installed. apt and dnf write to a log, so that they go on when the connection is lost; the next run waits for them.
set -e
folder=$(mktemp -d -p /var/tmp shoal-install.XXXXXX)
trap 'rm -rf "$folder"' EXIT
trap 'exit 1' HUP PIPE TERM
chmod 755 "$folder"
cd "$folder"

if [ "$1" = apt ]; then
  file=./shoal.deb
  field() { dpkg-deb -f "$file" "$1"; }
  is_same() {
    [ "$(dpkg-query -W -f='${db:Status-Status} ${Version}' shoal 2>/dev/null)" = "installed $(field Version)" ] &&
      dpkg-deb -I "$file" md5sums | cmp -s - /var/lib/dpkg/info/shoal.md5sums
  }
  install_file() { install_by_apt --reinstall "$file"; }
  name=Package
else
  file=./shoal.rpm
  field() { rpm -qp --nosignature --qf "%{$1}" "$file"; }
  has_same() { [ "$(rpm -q --qf "%{$1}" shoal)" = "$(field "$1")" ]; }
  is_same() { has_same SHA256HEADER; }
  install_file() { if has_same EVR; then run_dnf reinstall "$file"; else run_dnf install "$file"; fi; }
  name=Name
fi

cat >"$file"
[ "$(stat -c %s "$file")" = "$2" ] || { echo 'the package did not arrive whole' >&2; exit 1; }
[ "$(field "$name")" = shoal ] || { echo 'the file is not a package of Shoal' >&2; exit 1; }
exec 9>/run/shoal-install.lock
flock 9

outcome=unchanged
if ! is_same; then
  outcome=installed
  (install_file) >log 2>&1 </dev/null 9>&- || { echo "$1 cannot install the package:" >&2; tail -n 8 log >&2; exit 1; }
fi
echo "$outcome $(field Version)"
