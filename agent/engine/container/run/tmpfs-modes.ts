import { modeAt } from '../../step/mount-stubs.ts'
import type { OciMount } from '../../runtime/oci-spec.ts'

/** The mode of a mount point that crun has made, as in an earlier run of the container. */
const MOUNT_POINT_MODE = 0o1755

/**
 * Gives each tmpfs the mode of the folder that it hides, as runc does: sshd and s6 refuse a /run that all may write.
 * A container of another user than root keeps crun's 1777, since it could not write to a tmpfs of root.
 */
export function withTmpfsModes(mounts: readonly OciMount[], rootfs: string, uid: number): readonly OciMount[] {
  return mounts.map(mount => {
    const { type, destination, options = [] } = mount
    if (type !== 'tmpfs' || options.some(option => option.startsWith('mode='))) return mount
    const isNested = mounts.some(other => destination.startsWith(`${other.destination}/`))
    const isOwner = uid === 0 || options.includes(`uid=${uid}`)
    const mode = isOwner && !isNested ? modeAt(rootfs, destination) : undefined
    if (mode === undefined || mode === MOUNT_POINT_MODE) return mount
    return { ...mount, options: [...options, `mode=${mode.toString(8)}`] }
  })
}
