#!/bin/sh
# FAMILY DEPENDENCY…, after package-manager.sh: prints install=NAME and upgrade=NAME for each package that comes with
# Shoal's, or failure=REASON. It changes nothing: apt works on a copy of its lists, without the hooks of an update.
family=$1
shift
if [ "$family" = dnf ]; then
  for name; do rpm -q --whatprovides "$name" >/dev/null || echo "install=$name"; done
  exit 0
fi
folder=$(mktemp -d -p /var/tmp shoal-plan.XXXXXX)
trap 'rm -rf "$folder"' EXIT
trap 'exit 1' HUP PIPE TERM
chmod 755 "$folder"
cp -a /var/lib/apt/lists "$folder" 2>/dev/null || mkdir -p "$folder/lists/partial"
printf '%s\n' "Dir::State::Lists \"$folder/lists\";" "Dir::Cache \"$folder\";" >"$folder/apt.conf"
printf '#clear APT::Update::%s;\n' Pre-Invoke Post-Invoke Post-Invoke-Success >>"$folder/apt.conf"
apt-get -c "$folder/apt.conf" update >/dev/null 2>&1 </dev/null || true
# shellcheck disable=SC2046 # package names
set -- "$@" $(missing_programs -c "$folder/apt.conf")
# shellcheck disable=SC2086,SC2154 # options from package-manager.sh
if apt-get -c "$folder/apt.conf" --simulate $only_needed satisfy "$@" >"$folder/plan" 2>&1; then
  awk '$1 == "Inst" { print ($3 ~ /^\[/ ? "upgrade=" : "install=") $2 }' "$folder/plan"
else
  echo "failure=$(grep -E '^E:|Depends:' "$folder/plan" | head -n 3 | tr -s '\n ' ' ')"
fi
