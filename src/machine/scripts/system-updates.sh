#!/bin/sh
# list | install, after package-manager.sh: the system's updates, without Shoal's own package.
#   list       reads the repositories, and prints update=NAME for each update
#   install    installs the updates
# Both then print changed=NAME for each package installed since the boot, and flag=FILE if one asks for a reboot.
# apt and dnf write to a log, so that they go on when the connection is lost; the next run waits for them.
set -e
log=/var/log/shoal-patch.log
# These updates are asked for, so needrestart may put them into effect.
export NEEDRESTART_SUSPEND=
exec 9>/run/shoal-install.lock
flock 9

fail() { echo "$1:" >&2; tail -n 8 "$log" >&2; exit 1; }
logged() { "$@" >"$log" 2>&1 </dev/null 9>&-; }

if command -v apt-get >/dev/null && ! grep -Eq '^ID(_LIKE)?=.*(rhel|fedora)' /etc/os-release; then
  # The installed version as an argument holds Shoal for this run only, and leaves no mark behind.
  own=$(dpkg-query -W -f='${db:Status-Status} shoal=${Version}\n' shoal 2>/dev/null | sed -n 's/^installed //p')
  upgrade() { run_apt "$@" --with-new-pkgs upgrade ${own:+"$own"}; }
  list() {
    # Without the option, a repository that cannot be reached looks like one without updates.
    tries=0
    until logged run_apt -o APT::Update::Error-Mode=any update; do
      tries=$((tries + 1))
      if [ $tries -ge 60 ] || ! grep -q 'Could not get lock' "$log"; then fail 'apt cannot read its repositories'; fi
      sleep 5
    done
    logged upgrade --simulate || fail 'apt cannot plan the updates'
    awk '$1 == "Inst" || $1 == "Conf" { print "update=" $2 }' "$log"
  }
  # A power failure may have interrupted dpkg.
  finish() { DEBIAN_FRONTEND=noninteractive dpkg --force-confold --configure -a || true; upgrade --quiet; }
  install() { logged finish || fail 'apt cannot install the updates'; }
  install_times() {
    dpkg-query -W -f='${db:Status-Status} ${Package} ${db-fsys:Last-Modified}\n' | sed -n 's/^installed //p'
  }
elif command -v dnf >/dev/null; then
  # Amazon Linux locks dnf to the release of its image, which gets no updates. A release that the owner has set stays.
  release=
  if grep -Eq '^ID="?amzn' /etc/os-release && [ ! -s /etc/dnf/vars/releasever ]; then release=latest; fi
  updates() { dnf -y --exclude=shoal ${release:+"--releasever=$release"} "$@"; }
  list() {
    status=0
    logged updates -q --refresh check-update || status=$?
    [ $status = 0 ] || [ $status = 100 ] || fail 'dnf cannot read its repositories'
    awk '/^Obsoleting/ { exit } /^[^ ]+\.[a-z0-9_]+( |$)/ { sub(/\.[^.]*$/, "", $1); print "update=" $1 }' "$log"
  }
  install() { logged updates upgrade || fail 'dnf cannot install the updates'; }
  install_times() { rpm -qa --qf '%{NAME} %{INSTALLTIME}\n'; }
else
  echo 'it has neither apt nor dnf' >&2
  exit 1
fi

case $1 in list) list ;; install) install ;; esac
boot=$(date -d "$(TZ=UTC systemctl show -p UserspaceTimestamp --value)" +%s)
install_times | awk -v boot="$boot" '$2 > boot { print "changed=" $1 }'
[ ! -e /run/reboot-required ] || echo flag=/run/reboot-required
