#!/usr/bin/env bash
# bash SOURCE/deploy/package/monitor-digests.sh BINARY: prints the SHA-256 of the monitor's sources in a package source,
# and that of a compiled monitor. A package records both, so that a later build knows whether it may reuse the binary.
set -euo pipefail
export LC_ALL=C
binary=$(sha256sum <"$1")
cd "$(dirname "$0")/../../lib/agent"
sources=$(sha256sum monitor/Makefile {monitor,trees}/*.[ch] | sha256sum)
echo "Digests: ${sources%% *} ${binary%% *}"
