import type { ErrorCode } from '../../../../src/base/error-code.ts'
import { ShoalError } from '../../../../src/base/errors.ts'
import { rootOf } from '../../../kernel/id-mapping.ts'
import type { KernelMounts } from '../../../kernel/kernel.ts'
import type { SpecInput } from '../../runtime/oci-spec.ts'
import { isUp, type ContainerRecord } from '../record/container-record.ts'
import type { ContainerRoots } from './container-roots.ts'
import type { ContainerTable } from '../record/container-table.ts'
import type { HostMounts } from './host-mounts.ts'

export interface SharedMemoryOptions {
  readonly table: ContainerTable
  readonly roots: ContainerRoots
  readonly hostMounts: HostMounts
  readonly mounts: KernelMounts
}

const SHM_RESTRICTIONS = ['nosuid', 'nodev', 'noexec'] as const

/** Chooses the source of a container's /dev/shm. Other containers can join only a shareable one. */
export class SharedMemory {
  readonly #options: SharedMemoryOptions

  constructor(options: SharedMemoryOptions) {
    this.#options = options
  }

  async of(record: ContainerRecord): Promise<SpecInput['shm']> {
    const { hostMounts, mounts, roots } = this.#options
    const { IpcMode: mode = '', ShmSize: sizeBytes } = record.hostConfig
    if (mode === 'none') return { kind: 'none' }
    if (mode === 'host') return { kind: 'bind', source: '/dev/shm', restrictions: mounts.restrictions('/dev/shm') }
    if (mode === 'shareable') {
      const mapped = roots.mapped(record)
      const owner = mapped === undefined ? undefined : rootOf(mapped.ids)
      const source = await hostMounts.shareMemory(record.id, sizeBytes, owner)
      return { kind: 'bind', source, restrictions: SHM_RESTRICTIONS }
    }
    if (!mode.startsWith('container:')) return { kind: 'own' }
    const source = this.#donorPath(mode.slice('container:'.length))
    return { kind: 'bind', source, restrictions: mounts.restrictions(source) }
  }

  #donorPath(ref: string): string {
    const donor = this.#options.table.get(ref)
    const refuse = (code: ErrorCode, reason: string): ShoalError =>
      new ShoalError('conflict', code, `failed to join IPC namespace: container ${donor.id}${reason}`)
    if (!isUp(donor.state)) throw refuse('not-running', ' is not running')
    const mode = donor.record.hostConfig.IpcMode ?? ''
    if (mode === 'host') return '/dev/shm'
    if (mode.startsWith('container:')) return this.#donorPath(mode.slice('container:'.length))
    if (mode !== 'shareable')
      throw refuse('not-shareable', ': non-shareable IPC (hint: use IpcMode:shareable for the donor container)')
    return this.#options.hostMounts.sharedMemoryPath(donor.id)
  }
}
