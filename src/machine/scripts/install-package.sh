#!/bin/sh
# BYTES: reads a package from standard input and installs it, unless the same files are installed. apt writes to a log,
# so that it goes on when the connection is lost; the next run waits for it.
set -e
folder=$(mktemp -d -p /var/tmp shoal-install.XXXXXX)
trap 'rm -rf "$folder"' EXIT
trap 'exit 1' HUP PIPE TERM
chmod 755 "$folder"
cd "$folder"
cat >shoal.deb
[ "$(stat -c %s shoal.deb)" = "$1" ] || { echo 'the package did not arrive whole' >&2; exit 1; }
[ "$(dpkg-deb -f shoal.deb Package)" = shoal ] || { echo 'the file is not a package of Shoal' >&2; exit 1; }
exec 9>/run/shoal-install.lock
flock 9

# A new cloud machine updates itself, and holds apt's lock for minutes.
run_apt() { apt-get -y -o DPkg::Lock::Timeout=900 -o Dpkg::Options::=--force-confold "$@"; }

if [ "$(dpkg-query -W -f='${db:Status-Status}' shoal 2>/dev/null)" = installed ] &&
  dpkg-deb -I shoal.deb md5sums | cmp -s - /var/lib/dpkg/info/shoal.md5sums; then
  outcome=unchanged
else
  outcome=installed
  export DEBIAN_FRONTEND=noninteractive
  had_haproxy=$(command -v haproxy || true)
  set -- install --allow-downgrades --reinstall ./shoal.deb
  for tool in haproxy rsync restic; do command -v "$tool" >/dev/null || set -- "$@" "$tool"; done
  command -v ip >/dev/null || set -- "$@" iproute2
  { run_apt "$@" || { dpkg --configure -a; run_apt update; run_apt "$@"; }; } >log 2>&1 </dev/null 9>&- ||
    { echo 'apt-get cannot install the package:' >&2; tail -n 8 log >&2; exit 1; }
  [ -n "$had_haproxy" ] || systemctl -q disable --now haproxy 2>/dev/null || true
fi
echo "$outcome $(dpkg-deb -f shoal.deb Version)"
