# shellcheck shell=bash
# Installs Debian packages for their programs alone: nothing is removed, and no service is started or enabled.
POLICY=/usr/sbin/policy-rc.d

# The installed packages, and the names that they provide. Docker's containerd.io provides runc, for example.
installed_names() {
  has dpkg-query || return 0
  dpkg-query -W -f='${db:Status-Status} ${Package} ${Provides}\n' | sed -n 's/^installed //p' | tr ',\n' '  '
}

# Ubuntu's needrestart would restart every service that uses an upgraded library.
run_apt() {
  LC_ALL=C DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1 SHOAL_SETUP=1 \
    apt-get -y -q --no-install-recommends -o DPkg::Lock::Timeout=300 -o Dpkg::Options::=--force-confold "$@" </dev/null
}

# Debian asks this script before it starts a service. It refuses only our own apt, so it is harmless if it is left over.
forbid_starts() {
  [ ! -e $POLICY ] || return 0
  # shellcheck disable=SC2016 # the script's own variable
  printf '%s\n' '#!/bin/sh' '[ -z "$SHOAL_SETUP" ] || exit 101' >$POLICY
  chmod 755 $POLICY
}

allow_starts() { if grep -qs SHOAL_SETUP $POLICY; then rm $POLICY; fi; }

# files_added LOG: the files of the packages that this run of apt has added, as opposed to upgraded.
files_added() { sed -n 's/^Selecting previously unselected package \(.*\)\..*/\1/p' "$1" | xargs -r dpkg-query -L; }

# disable_services LOG: Debian enables the services of every new package for the next boot.
disable_services() {
  local file
  for file in $(files_added "$1" | grep -E '(/lib/systemd/(system|user)|^/etc/init\.d)/[^/]+$'); do
    if [[ $file = /etc/init.d/* ]]; then
      update-rc.d "${file##*/}" disable &>/dev/null || true
    else
      # systemctl may not be installed. A unit is enabled by links to its file.
      find /etc/systemd -lname "*${file#/usr}" -delete 2>/dev/null || true
      # The machine's own policy may have allowed the start.
      [[ ! -e $POLICY || ! -d /run/systemd/system ]] || systemctl stop "${file##*/}" &>/dev/null || true
    fi
  done
}

# install_packages PACKAGE…
install_packages() (
  log=$(mktemp)
  trap 'allow_starts; disable_services "$log"; rm -f "$log"' EXIT
  echo 'Installing system packages'
  # An unrelated repository that fails to answer need not stop the installation.
  run_apt update >"$log" 2>&1 || true
  run_apt --simulate install "$@" >>"$log" 2>&1 || { tail -20 "$log" >&2; fail "apt cannot install: $*"; }
  removed=$(awk '$1 == "Remv" { print $2 }' "$log" | xargs)
  [ -z "$removed" ] ||
    fail "Nothing was installed, because apt would remove $removed. To accept that, run: sudo apt-get install $*"
  forbid_starts || exit
  run_apt --no-remove install "$@" >"$log" 2>&1 || { tail -20 "$log" >&2; fail "apt failed to install: $*"; }
)
