#!/bin/sh
# Functions for the scripts that install Shoal.

# A new cloud machine updates itself, and holds apt's lock for minutes.
run_apt() {
  DEBIAN_FRONTEND=noninteractive apt-get -y -o DPkg::Lock::Timeout=900 -o Dpkg::Options::=--force-confold "$@"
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

# WORD…: installs with the programs of the ingress and of volumes. Debian starts a new HAProxy, which Shoal runs itself.
install_by_apt() {
  # A file, so that a run after an interrupted one knows it too.
  is_haproxy_new=/run/shoal-new-haproxy
  command -v haproxy >/dev/null || : >"$is_haproxy_new"
  set -- install --no-remove --allow-downgrades "$@"
  for tool in haproxy rsync restic; do command -v "$tool" >/dev/null || set -- "$@" "$tool"; done
  command -v ip >/dev/null || set -- "$@" iproute2
  run_apt "$@" || { dpkg --configure -a || true; update_apt || true; run_apt "$@"; } || return
  [ ! -e "$is_haproxy_new" ] || systemctl -q disable --now haproxy 2>/dev/null || true
  rm -f "$is_haproxy_new"
  # Apart, because it only makes pulls faster, and not every host's repositories have it.
  command -v igzip >/dev/null || run_apt install isal 2>/dev/null || true
}
