#!/usr/bin/env bash
# Makes the disks that machine.sh boots from, once for all labs: machine-image.sh KIND FOLDER, of these kinds:
#
#   debian12, debian13   as Debian's installer leaves a small server, with the docker CLI. What the Debian package of
#                        Shoal asks for is in /srv/packages, where apt finds it: no machine reaches anything outside
#   crowded              Debian 12 with the programs that Shoal must get along with, all switched off: dockerd, ufw,
#                        firewalld, systemd-resolved; and what a checkout of Shoal needs to run
#   in-use               debian12 with nginx, PostgreSQL and dockerd running, needrestart in automatic mode, and pending
#                        updates of libc and OpenSSL
#   arm64                Debian 13 for arm64, with what the Debian package of Shoal asks for, and without a docker CLI
#
# Leaves in FOLDER: disk (raw), kernel, initrd.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
kind=${1:?kind} folder=${2:?folder}
root="$folder/root"

case $kind in
  debian12 | crowded | in-use) suite=bookworm ;;
  debian13 | arm64) suite=trixie ;;
  *) echo "unknown kind of machine $kind: see the head of $0" >&2; exit 2 ;;
esac
server=(
  systemd-sysv dbus udev kmod netbase iproute2 iputils-ping nftables procps apparmor openssh-server curl ca-certificates
  linux-image-cloud-amd64 initramfs-tools sudo
)
# Without the compilers that a checkout is built with; it is brought along as it is.
mapfile -t ours < <(bash "$here/../setup/install.sh" list | tr ' ' '\n' | grep -vE '^(gcc|.*-dev|make)$')
others=(docker.io iptables ufw firewalld systemd-resolved libstdc++6)
for_tests=(iptables bash-completion dnf rpm gcc libc6-dev libssl-dev make)
[ "$kind" != debian13 ] || for_tests+=(firewalld needrestart network-manager)
[ "$kind" != crowded ] || server+=("${ours[@]}" "${others[@]}")
[ "$kind" != in-use ] || server+=(nginx postgresql docker.io needrestart)
# Each package costs seconds of emulation.
small=(apt mawk adduser systemd-sysv dbus udev netbase apparmor openssh-server linux-image-cloud-arm64 "${ours[@]}")

mirror() {
  cat /etc/apt/sources.list /etc/apt/sources.list.d/*.{list,sources} 2>/dev/null |
    awk '/^URIs:/ { print $2 } $1 == "deb" { print $2 ~ /^http/ ? $2 : $3 }' | grep -m 1 '/debian/*$'
}
bootstrap() {
  mmdebstrap --hook-dir=/usr/share/mmdebstrap/hooks/merged-usr --dpkgopt=force-unsafe-io \
    --aptopt='Acquire::Check-Valid-Until "false"' --aptopt='APT::Install-Recommends "false"' \
    "$@" "$suite" "$root" "$(mirror)"
}
# The kernel's modules for qemu's disks only: a small initrd is unpacked sooner.
# shellcheck disable=SC2016 # mmdebstrap gives the hook its $1
small_initrd='cd "$1/etc" && mkdir -p initramfs-tools/conf.d && echo MODULES=list >initramfs-tools/conf.d/lab &&
  printf "%s\n" virtio_pci virtio_blk ext4 crc32c >initramfs-tools/modules'
# What machines without a way out install from.
local_packages() {
  local store="$root/srv/packages" file
  mkdir -p "$store"
  chroot "$root" apt-get update
  chroot "$root" apt-get install -y --no-install-recommends --download-only "${ours[@]}" "${for_tests[@]}"
  [ "$kind" != in-use ] ||
    chroot "$root" apt-get install -y --reinstall --download-only libc6 libssl3 docker.io containerd runc
  mv "$root"/var/cache/apt/archives/*.deb "$store"
  (
    cd "$store"
    for file in *.deb; do
      dpkg-deb --field "$file"
      printf 'Filename: ./%s\nSize: %s\n' "$file" "$(stat -c %s "$file")"
      printf 'SHA256: %s\n\n' "$(sha256sum <"$file" | cut -c1-64)"
    done >Packages
  )
  chroot "$root" apt-get clean
  rm -rf "$root"/var/lib/apt/lists/* "$root"/etc/apt/sources.list.d/*
  echo 'deb [trusted=yes] file:/srv/packages ./' >"$root/etc/apt/sources.list"
  chroot "$root" apt-get update
}

# The mirror has one version of each package, so dpkg is told that the installed ones are older.
fall_behind() {
  sed -i -E '/^Package: (libc6|libssl3)$/,/^Version:/s/^Version: .*/&~old/' "$root/var/lib/dpkg/status"
  # shellcheck disable=SC2016 # a variable of Perl
  echo '$nrconf{restart} = "a";' >"$root/etc/needrestart/conf.d/automatic.conf"
}

# What a build that was killed left mounted is not ours to empty.
awk -v root="$root/" 'index($2, root) == 1 { print $2 }' /proc/mounts | sort -r | xargs -r umount
rm -rf --one-file-system "$folder"; mkdir -p "$folder"
if [ "$kind" = arm64 ]; then
  bootstrap --variant=extract --arch=arm64 --skip=check/qemu,cleanup --include='?essential' --include="${small[*]}"
  bash "$here/machine-foreign.sh" prepare "$folder"
  : >"$root/etc/apt/sources.list"
else
  bootstrap --variant=minbase --include="${server[*]}" --essential-hook="$small_initrd"
  if [ "$kind" = crowded ]; then
    systemctl --root "$root" --quiet disable \
      docker.service docker.socket containerd.service ufw.service firewalld.service systemd-resolved.service
  else
    local_packages
  fi
  [ "$kind" != in-use ] || fall_behind
  cp "$(command -v docker)" "$root/usr/local/bin/docker"
  cp "$root"/boot/vmlinuz-* "$folder/kernel"; cp "$root"/boot/initrd.img-* "$folder/initrd"
fi

install -D -m 600 "$folder/../key.pub" "$root/root/.ssh/authorized_keys"
echo '/dev/vda / ext4 defaults 0 1' >"$root/etc/fstab"
# Nobody answers questions for names there: so it is told at once.
rm -f "$root/etc/resolv.conf"; echo 'nameserver 127.0.0.1' >"$root/etc/resolv.conf"
printf '%s\n' '[Match]' 'Name=eth0' '[Network]' 'Address=10.99.0.100/24' 'Gateway=10.99.0.254' \
  >"$root/etc/systemd/network/lab.network"
SYSTEMCTL_SKIP_SYSV=1 systemctl --root "$root" --quiet enable ssh systemd-networkd
# With an identity, since systemd would switch on everything at the first boot of a machine that has none.
rm -f "$root/etc/machine-id"; systemd-machine-id-setup --root "$root"
# Timers would wake up in the middle of tests, when a machine notices how late it is.
rm -f "$root"/etc/systemd/system/{timers.target.wants/*,multi-user.target.wants/e2scrub_reap.service}

truncate -s 10G "$folder/disk.new"
mkfs.ext4 -q -d "$root" "$folder/disk.new"
rm -rf --one-file-system "$root"
[ "$kind" != arm64 ] || bash "$here/machine-foreign.sh" configure "$folder"
mv "$folder/disk.new" "$folder/disk"
