import { existsSync } from 'node:fs'
import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { createSha256 } from '../../../system/sha256.ts'
import type { Program, Programs } from './programs.ts'

export const DEBIAN_IMAGE = 'debian-12'
export const IMAGE_PROGRAMS: readonly Program[] = ['flock', 'mmdebstrap', 'mke2fs']

const PACKAGES = [
  'systemd-sysv systemd-resolved dbus udev kmod netbase iproute2 nftables procps ca-certificates openssh-server',
  'cloud-init cloud-guest-utils fdisk e2fsprogs linux-image-cloud-amd64 grub-pc-bin',
].join(' ')

/**
 * Arguments: the image's path, and a mirror or nothing. It boots as Debian's cloud images do, by BIOS and cloud-init.
 * GRUB goes between the partition table and the partition by `dd`, so no loop device is needed. The script is text in
 * this file, so that the bundle holds it.
 */
const SCRIPT = `set -eu
image=$1 root=$1.root; shift
[ ! -e "$image" ] || exit 0
rm -rf --one-file-system "$root" "$image.new"
trap 'rm -rf --one-file-system "$root" "$image.new"' EXIT
mmdebstrap --mode=unshare --variant=minbase --include='${PACKAGES}' \\
  --essential-hook='mkdir -p "$1/etc/initramfs-tools/conf.d" && cd "$1/etc/initramfs-tools" &&
    echo MODULES=list >conf.d/virtio && printf "%s\\n" virtio_pci virtio_blk ext4 crc32c >modules' \\
  --dpkgopt=force-unsafe-io bookworm "$root" "$@" >&2
rm -f "$root"/etc/ssh/ssh_host_* "$root/etc/dpkg/dpkg.cfg.d/99mmdebstrap" "$root/var/lib/dbus/machine-id"
: >"$root/etc/machine-id"
ln -sf ../run/systemd/resolve/stub-resolv.conf "$root/etc/resolv.conf"
echo '/dev/vda1 / ext4 defaults 0 1' >"$root/etc/fstab"
printf '%s\\n' 'datasource_list: [NoCloud, None]' 'system_info: {network: {renderers: [networkd]}}' \\
  >"$root/etc/cloud/cloud.cfg.d/90-shoal.cfg"
chroot "$root" systemctl --quiet enable systemd-networkd
mkdir -p "$root/boot/grub"
printf '%s\\n' 'linux /vmlinuz root=/dev/vda1 ro console=ttyS0 net.ifnames=0 systemd.default_timeout_start_sec=900' \\
  'initrd /initrd.img' boot >"$root/boot/grub/grub.cfg"
chroot "$root" grub-mkimage -O i386-pc -o /boot/grub/core.img -p '(hd0,msdos1)/boot/grub' \\
  biosdisk part_msdos ext2 normal linux boot
truncate -s 2049M "$image.new"
cat "$root/usr/lib/grub/i386-pc/boot.img" "$root/boot/grub/core.img" | dd of="$image.new" conv=notrunc status=none
dd if=/dev/zero of="$image.new" bs=1 seek=440 count=70 conv=notrunc status=none
# One bootable Linux partition: 2 GiB from sector 2048.
printf '\\x80\\xfe\\xff\\xff\\x83\\xfe\\xff\\xff\\x00\\x08\\x00\\x00\\x00\\x00\\x40\\x00' |
  dd of="$image.new" bs=1 seek=446 conv=notrunc status=none
mke2fs -q -F -t ext4 -E offset=1048576 -d "$root" "$image.new" 2048M
sync "$image.new"
mv "$image.new" "$image"
`

/**
 * The path of Debian's disk image in `folder`, which is made at the first call.
 * @param mirror empty: the default of mmdebstrap
 */
export async function ensureDebianImage(
  programs: Programs,
  folder: string,
  mirror: string,
  signal: AbortSignal,
): Promise<string> {
  // A changed script makes a new file: the disks of existing machines are overlays of the old one.
  const version = createSha256().update(SCRIPT).update(mirror).digest('hex').slice(0, 12)
  const image = join(folder, `${DEBIAN_IMAGE}-${version}.raw`)
  if (existsSync(image)) return image
  programs.require(IMAGE_PROGRAMS)
  await mkdir(folder, { recursive: true })
  const script = ['bash', '-c', SCRIPT, 'debian-image', image, ...(mirror === '' ? [] : [mirror])]
  await programs.run('flock', [join(folder, 'lock'), ...script], signal)
  return image
}
