#!/bin/sh
# USER: starts the daemon, and lets `docker -H ssh://…` reach it as this user; empty for root.
set -e
command -v docker >/dev/null || [ -e /snap/bin/docker ] || ln -sf /usr/lib/shoal/deploy/bin/docker /usr/local/bin/docker
[ -z "$1" ] || id -nG "$1" | grep -qw docker || usermod -aG docker "$1"
systemctl -q is-active shoal.service || systemctl start --no-block shoal.socket shoal.service
