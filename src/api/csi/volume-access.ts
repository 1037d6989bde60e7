import type { VolumeAccess } from '../generated/cluster-volumes.ts'
import type { CsiMode, CsiVolumeCapability } from '../generated/csi/csi.ts'

/** Whether the volume is published to one node at a time. Always true with sharing `none`, whatever the scope. */
export function isSingleNode(access: VolumeAccess | undefined): boolean {
  return access?.scope !== 'multi' || access.sharing === 'none'
}

/** Whether a mount needs the volume's claim, which one task holds at a time. */
export function needsClaim(access: VolumeAccess | undefined, isReadOnly: boolean): boolean {
  const sharing = access?.sharing ?? 'none'
  return sharing === 'none' || (sharing === 'onewriter' && !isReadOnly)
}

export function capabilityOf(access: VolumeAccess | undefined): CsiVolumeCapability {
  return {
    mount: { fsType: access?.fsType ?? '', mountFlags: access?.mountFlags ?? [] },
    accessMode: { mode: modeOf(access) },
  }
}

function modeOf(access: VolumeAccess | undefined): CsiMode {
  if (isSingleNode(access)) return access?.sharing === 'readonly' ? 'single-node-reader-only' : 'single-node-writer'
  if (access?.sharing === 'readonly') return 'multi-node-reader-only'
  return access?.sharing === 'onewriter' ? 'multi-node-single-writer' : 'multi-node-multi-writer'
}

/** Finds the plugin of a driver name, in which the tag `latest` is optional. */
export function findPlugin<T extends { readonly name: string }>(
  plugins: readonly T[] | undefined,
  driver: string | undefined,
): T | undefined {
  return plugins?.find(({ name }) => name === driver || name === `${driver}:latest` || `${name}:latest` === driver)
}
