#!/bin/sh
# The official image compiles extensions. This one checks that it has them.
set -e
for extension; do php -m | grep -qx "$extension"; done
