#!/usr/bin/env bash
# Compiles a program that uses Docker's Go SDK, and prints the path of the result. Debian's packages of the SDK's source
# depend on 240 others (945 MB). The eleven that are compiled (4 MB) are only unpacked, into the user's cache, where the
# compiled packages stay too.
#   build-go.sh FILE.go
set -euo pipefail
cache=${XDG_CACHE_HOME:-$HOME/.cache}/shoal/go-sdk
if [ ! -d "$cache/source" ]; then
  mkdir -p "$cache"
  work=$(mktemp -d "$cache/new-XXXXXX")
  trap 'rm -rf "$work"' EXIT
  packages=(golang-golang-x-{net,sys}-dev)
  for name in docker-{docker,distribution,go-connections,go-units} gogo-protobuf opencontainers-{go-digest,image-spec} \
    pkg-errors sirupsen-logrus; do packages+=("golang-github-$name-dev"); done
  (cd "$work" && apt-get download -qq "${packages[@]}" >&2)
  for package in "$work"/*.deb; do dpkg-deb --extract "$package" "$work/source"; done
  mv "$work/source" "$cache/source"
fi
program=$cache/$(basename "$1" .go)
GO111MODULE=off GOPATH=$cache/source/usr/share/gocode GOCACHE=$cache/compiled go build -o "$program" "$1"
echo "$program"
