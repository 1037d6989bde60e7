#!/bin/sh
# Says who has logged in, and how they become root. Then holds the connection until its standard input ends, which it
# also does when the client is killed.
if [ "$(id -u)" = 0 ]; then root=is
elif ! command -v sudo >/dev/null; then root=no-sudo
elif sudo -n true 2>/dev/null; then root=sudo
else root=password
fi
echo "shoal-login $(id -un) $root $(uname -n) $SSH_CONNECTION"
exec cat >/dev/null
