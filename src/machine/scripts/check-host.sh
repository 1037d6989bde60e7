#!/bin/sh
# KERNEL GLIBC NFTABLES ARCHITECTURES APT-MODULES DNF-MODULES MODULE…: prints KEY=VALUE lines on whether Shoal can run
# here, with a remedy for each problem. Needs no root, and nothing that BusyBox lacks.
least_kernel=$1 least_glibc=$2 least_nftables=$3 architectures=$4 apt_modules=$5 dnf_modules=$6
shift 6
has() { command -v "$1" >/dev/null; }
is_older() { [ "$(printf '%s\n' "$1" "$2" | LC_ALL=C sort -t. -k1,1n -k2,2n -k3,3n | head -n 1)" != "$2" ]; }

# Not sourced: an edited file need not be valid shell.
release() { sed -n "s/^$1=//p" /etc/os-release 2>/dev/null | tr -d "\"'\r"; }
ID=$(release ID) ID_LIKE=$(release ID_LIKE) PRETTY_NAME=$(release PRETTY_NAME)
family=
if has dnf; then family=dnf; fi
case " $ID $ID_LIKE " in *' rhel '* | *' fedora '*) ;; *) if has apt-get; then family=apt; fi ;; esac
# A 32-bit system may run on a 64-bit kernel, as Raspberry Pi OS does.
architecture=$(uname -m)
if [ "$family" = apt ]; then architecture=$(dpkg --print-architecture)
elif [ "$(getconf LONG_BIT 2>/dev/null)" = 32 ]; then architecture="32-bit $architecture"
fi
case $architecture in x86_64) architecture=amd64 ;; aarch64) architecture=arm64 ;; esac
echo "system=$PRETTY_NAME"
echo "family=$family"
echo "architecture=$architecture"

system=${PRETTY_NAME:-its system}
another='Use Debian 12, Ubuntu 22.04, RHEL 9 or Amazon Linux 2023, or a later release or a relative of one'
glibc=$(getconf GNU_LIBC_VERSION 2>/dev/null | sed -n 's/^glibc //p')
if [ "$family" = apt ]; then
  # The installed version, or else the one that apt would install, which takes it seconds to find.
  nftables=$({ dpkg-query -s libnftables1 || apt-cache show --no-all-versions libnftables1; } 2>/dev/null |
    sed -n 's/^Version: \([0-9][0-9.]*\).*/\1/p')
fi
if [ -z "$glibc" ]; then echo "problem=$system has no glibc, and Shoal does not run with musl. $another"
elif is_older "$glibc" "$least_glibc"; then echo "problem=it has glibc $glibc, and Shoal needs $least_glibc. $another"
elif [ -z "$family" ]; then echo "problem=$system has neither apt nor dnf. $another"
elif is_older "${nftables:-$least_nftables}" "$least_nftables"; then
  echo "problem=$system has nftables $nftables, and Shoal needs $least_nftables. $another"
elif [ ! -d /run/systemd/system ]; then echo 'problem=it does not run systemd. Use a virtual or physical machine'
fi
case " $architectures " in
  *" $architecture "*) ;;
  *) echo "problem=there is no package for $architecture. Install a 64-bit system for one of: $architectures" ;;
esac

kernel=$(uname -r)
if is_older "$kernel" "$least_kernel"; then
  echo "problem=it runs Linux $kernel, and Shoal needs $least_kernel. Install a newer kernel, and reboot"
fi
# Without these lists, as in a container, a module that is built in cannot be told from one that is missing.
lists=/lib/modules/$kernel/modules missing=
if [ -e "$lists.dep" ] && [ -e "$lists.builtin" ]; then
  for module; do
    [ -e "/sys/module/$module" ] || grep -q "^[^:]*/$module\.ko" "$lists.builtin" "$lists.dep" ||
      missing="${missing:+$missing, }$module"
  done
elif ! grep -qw overlay /proc/filesystems; then missing=overlay
fi
if [ -n "$missing" ]; then
  remedy="Boot the distribution's standard kernel"
  if [ "$family" = dnf ]; then remedy="Run: dnf install $dnf_modules$kernel"; fi
  # From Linux 7.0, Ubuntu has no package of extra modules.
  if [ "$ID" = ubuntu ] && is_older "$kernel" 7.0; then remedy="Run: apt-get install $apt_modules$kernel"; fi
  echo "problem=its kernel lacks the module(s) $missing. $remedy"
fi

if ! grep -q ' cgroup2\{0,1\} ' /proc/mounts; then echo 'problem=it has no cgroups. Use a virtual or physical machine'
elif ! grep -qsw memory /sys/fs/cgroup/cgroup.controllers && [ ! -e /sys/fs/cgroup/memory/memory.stat ]; then
  place="the kernel's command line"
  for file in /boot/cmdline.txt /boot/firmware/cmdline.txt; do [ ! -e "$file" ] || place="the line in $file"; done
  echo "note=memory limits are discarded, since the memory controller is off. Add cgroup_enable=memory to $place," \
    'and reboot'
fi
