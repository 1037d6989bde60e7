#!/bin/sh
# Functions for the scripts that install Shoal.

# A new cloud machine updates itself, and holds apt's lock for minutes. Ubuntu's needrestart would restart every service
# whose library has ever been updated since its start.
run_apt() {
  DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=${NEEDRESTART_SUSPEND-1} \
    apt-get -y -o DPkg::Lock::Timeout=900 -o Dpkg::Options::=--force-confold "$@"
}

# apt waits only for dpkg's lock, and not for that of its lists.
# shellcheck disable=SC2120 # install.sh passes options
update_apt() {
  for try in $(seq 450); do
    { errors=$(export LC_ALL=C; run_apt update -q "$@" 2>&1 >&3) && status=0 || status=$?; } 3>&1
    case $errors in *'Could not get lock'*) ;; *) break ;; esac
    [ "$try" != 1 ] || echo 'Waiting for another apt to finish'
    sleep 2
  done
  [ -z "$errors" ] || printf '%s\n' "$errors" >&2
  return "$status"
}

# With the recommended programs, also on hosts that leave those out. dnf skips those that no repository has.
run_dnf() { dnf -y --setopt=install_weak_deps=True "$@"; }

# apt would also bring what the new packages recommend, and upgrade installed ones that share a source with them.
only_needed='--no-remove --no-install-recommends -o APT::Get::Upgrade-By-Source-Package=false'

# [APT-OPTION…]: prints the packages of the programs that Shoal recommends and this host lacks.
# shellcheck disable=SC2120 # plan-packages.sh passes options
missing_programs() {
  for each in haproxy rsync restic ip:iproute2; do command -v "${each%:*}" >/dev/null || echo "${each#*:}"; done
  # The others come only with the first installation, and only if the host's repositories have them.
  ! dpkg-query -W -f='${db:Status-Status}' shoal 2>/dev/null | grep -qx installed || return 0
  for each in crun runc git ssh:openssh-client igzip:isal apparmor_parser:apparmor; do
    command -v "${each%:*}" >/dev/null || echo "${each#*:}"
  done | xargs -r apt-cache "$@" show --no-all-versions 2>/dev/null | sed -n 's/^Package: //p'
}

# WORD…: installs with the programs that Shoal recommends. No service but Shoal's is started or restarted, unless the
# host has a policy-rc.d of its own.
install_by_apt() (
  # Debian asks this script first. It refuses only our own apt, so it is harmless if it is left over.
  policy=/usr/sbin/policy-rc.d
  if [ ! -e $policy ]; then
    # shellcheck disable=SC2016 # the script's own variables
    printf '%s\n' '#!/bin/sh' 'case $* in *shoal*) ;; *) [ -z "$SHOAL_INSTALLS" ] || exit 101 ;; esac' >$policy
    chmod 755 $policy
  fi
  # By this file, a suspended needrestart would catch up after the next apt, such as the one that removes Shoal.
  due=/run/needrestart/unpacked
  [ ! -e $due ] || due=
  trap '! grep -qs SHOAL_INSTALLS $policy || rm $policy; rm -f $due' EXIT
  export SHOAL_INSTALLS=1
  # Debian enables a new HAProxy, which Shoal runs itself. A file, so that a run after an interrupted one knows it too.
  is_haproxy_new=/run/shoal-new-haproxy
  command -v haproxy >/dev/null || : >"$is_haproxy_new"
  # A new machine has no lists.
  command -v shoal >/dev/null || update_apt || true
  # shellcheck disable=SC2046,SC2086 # options and package names
  set -- install $only_needed --allow-downgrades "$@" $(missing_programs)
  run_apt "$@" || { dpkg --configure -a || true; update_apt || true; run_apt "$@"; } || exit
  [ ! -e "$is_haproxy_new" ] || systemctl -q disable --now haproxy 2>/dev/null || true
  rm -f "$is_haproxy_new"
)
