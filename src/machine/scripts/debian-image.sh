#!/bin/bash
# IMAGE [MIRROR]: makes a disk image that boots as Debian's cloud images do, by BIOS and cloud-init. GRUB goes between
# the partition table and the partition by `dd`, so no loop device is needed.
set -eu
image=$1 root=$1.root; shift
[ ! -e "$image" ] || exit 0
rm -rf --one-file-system "$root" "$image.new"
trap 'rm -rf --one-file-system "$root" "$image.new"' EXIT
packages='systemd-sysv systemd-resolved dbus udev kmod netbase iproute2 nftables procps ca-certificates openssh-server'
packages+=' cloud-init cloud-guest-utils fdisk e2fsprogs linux-image-cloud-amd64 grub-pc-bin'
# shellcheck disable=SC2016 # mmdebstrap gives the hook its $1
mmdebstrap --mode=unshare --variant=minbase --include="$packages" \
  --essential-hook='mkdir -p "$1/etc/initramfs-tools/conf.d" && cd "$1/etc/initramfs-tools" &&
    echo MODULES=list >conf.d/virtio && printf "%s\n" virtio_pci virtio_blk ext4 crc32c >modules' \
  --dpkgopt=force-unsafe-io bookworm "$root" "$@" >&2
rm -f "$root"/etc/ssh/ssh_host_* "$root/etc/dpkg/dpkg.cfg.d/99mmdebstrap" "$root/var/lib/dbus/machine-id"
: >"$root/etc/machine-id"
ln -sf ../run/systemd/resolve/stub-resolv.conf "$root/etc/resolv.conf"
echo '/dev/vda1 / ext4 defaults 0 1' >"$root/etc/fstab"
printf '%s\n' 'datasource_list: [NoCloud, None]' 'system_info: {network: {renderers: [networkd]}}' \
  >"$root/etc/cloud/cloud.cfg.d/90-shoal.cfg"
chroot "$root" systemctl --quiet enable systemd-networkd
mkdir -p "$root/boot/grub"
printf '%s\n' 'linux /vmlinuz root=/dev/vda1 ro console=ttyS0 net.ifnames=0 systemd.default_timeout_start_sec=900' \
  'initrd /initrd.img' boot >"$root/boot/grub/grub.cfg"
chroot "$root" grub-mkimage -O i386-pc -o /boot/grub/core.img -p '(hd0,msdos1)/boot/grub' \
  biosdisk part_msdos ext2 normal linux boot
truncate -s 2049M "$image.new"
cat "$root/usr/lib/grub/i386-pc/boot.img" "$root/boot/grub/core.img" | dd of="$image.new" conv=notrunc status=none
dd if=/dev/zero of="$image.new" bs=1 seek=440 count=70 conv=notrunc status=none
# One bootable Linux partition: 2 GiB from sector 2048.
printf '\x80\xfe\xff\xff\x83\xfe\xff\xff\x00\x08\x00\x00\x00\x00\x40\x00' |
  dd of="$image.new" bs=1 seek=446 conv=notrunc status=none
mke2fs -q -F -t ext4 -E offset=1048576 -d "$root" "$image.new" 2048M
sync "$image.new"
mv "$image.new" "$image"
