import type { KernelMounts } from '../../kernel/kernel.ts'
import type { OciMount } from '../runtime/oci-spec.ts'
import { modeAt } from './mount-stubs.ts'
import type { StepMount } from './step-request.ts'

/** Converts a step's mounts to OCI mounts. If several have the same target, the last one wins. */
export function ociMounts(
  mounts: readonly StepMount[],
  rootfs: string,
  kernel: Pick<KernelMounts, 'restrictions'>,
): readonly OciMount[] {
  const byTarget = new Map(mounts.map(mount => [mount.target, mount]))
  return [...byTarget.values()].map(({ target: destination, source, readOnly, sizeBytes }) => {
    const access = readOnly ? ['ro'] : []
    if (source === undefined) {
      const size = sizeBytes === undefined ? [] : [`size=${sizeBytes}`]
      return {
        destination,
        type: 'tmpfs',
        source: 'tmpfs',
        options: ['nosuid', ...access, ...size, `mode=${(modeAt(rootfs, destination) ?? 0o1777).toString(8)}`],
      }
    }
    // crun remounts binds with the given options only (D-343).
    const options = ['bind', 'private', ...new Set([...kernel.restrictions(source), ...access])]
    return { destination, type: 'bind', source, options }
  })
}
