# The files are built already (rpm.sh), and stay as they are.
%global __os_install_post %{nil}
%global debug_package %{nil}

Name: shoal
Version: @version@
Release: 1
Summary: Container engine and cluster orchestrator for the docker command
License: Apache-2.0
Packager: @maintainer@
AutoReqProv: no
Requires: @depends@
Requires(pre): shadow-utils
Recommends: @recommended@

%description
Shoal runs containers on one machine or many, and the stock docker command
line drives it unchanged, standalone and in swarm mode. Containers go on while
the daemon restarts or is upgraded.

%files
%defattr(-,root,root,-)
%dir /etc/shoal
%dir /etc/needrestart
%dir /etc/needrestart/conf.d
%config(noreplace) /etc/needrestart/conf.d/shoal.conf
/usr/bin/shoal
/usr/lib/shoal
/usr/lib/NetworkManager
/usr/lib/systemd/system/shoal*
/usr/libexec/docker
/usr/share/bash-completion/completions/shoal
/usr/share/fish
/usr/share/zsh
%doc /usr/share/doc/shoal
%doc /usr/share/man/man1/*
%license /usr/share/licenses/shoal

%pre
# Who may use the socket, and so is root on this host; other engines have the same group.
getent group docker >/dev/null || groupadd --system docker

%post
# The argument counts the versions that are installed afterwards: 2 at an upgrade.
if [ "$1" = 1 ]; then
  systemctl -q enable shoal.socket shoal.service || true
  cat <<'TEXT'

Shoal is installed. Use it with "shoal", or with any docker CLI (not included).
On a host that has a dockerd, first run: export DOCKER_HOST=unix:///run/shoal.sock
  sudo shoal run --rm -it debian  a container
  sudo shoal swarm init           a cluster; prints the command for the other hosts
Members of the group docker need no sudo, and are root on this host by that: usermod -aG docker NAME

TEXT
fi

%posttrans
# Only now are the old version's files gone. Clients wait at the socket, and containers go on.
if [ -d /run/systemd/system ]; then
  systemctl daemon-reload || true
  # NetworkManager must know which devices are ours before the daemon creates them.
  nmcli general reload conf >/dev/null 2>&1 || true
  if systemctl -q is-enabled shoal.service || systemctl -q is-active shoal.service; then
    systemctl start shoal.socket || true
    systemctl restart shoal.service || true
  fi
fi
# Names a fault in daemon.json. Else keeps the code that Node compiled, which makes later commands start faster.
if shoal daemon --validate >/dev/null; then timeout 30 shoal ps >/dev/null 2>&1 || true; fi

%preun
# rpm runs this at an upgrade too. After a removal nobody could reach the containers.
if [ "$1" = 0 ]; then
  shoal down --force >/dev/null || echo 'Some containers could not be stopped; "ps -ef | grep shoal-monitor" shows them.' >&2
  systemctl -q disable shoal.socket shoal.service || true
fi
# Code that Node compiled for this version.
rm -f /usr/lib/shoal/bundle/src/cli/*.v*

%postun
if [ "$1" = 0 ]; then
  # The link by which docker reached this daemon, and the one that "shoal machine add" makes.
  [ "$(readlink /run/docker.sock)" != /run/shoal.sock ] || rm -f /run/docker.sock
  [ "$(readlink /usr/local/bin/docker)" != /usr/lib/shoal/deploy/bin/docker ] || rm -f /usr/local/bin/docker
  [ ! -d /run/systemd/system ] || systemctl daemon-reload || true
  # It refuses to be stopped as long as its file is there.
  systemctl stop shoal-containers.service 2>/dev/null || true
  rm -f /run/shoal.sock
fi
