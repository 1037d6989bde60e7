#!/bin/sh
# IMAGE FROM TO: copies an image between two sockets. Prints nothing if the host lacks the docker CLI.
if command -v docker >/dev/null; then
  docker -H "unix://$2" save "$1" | docker -H "unix://$3" load -q
fi
