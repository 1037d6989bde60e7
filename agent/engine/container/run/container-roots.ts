import { isDeepStrictEqual } from 'node:util'
import type { MappedFolders } from '../../files/mapped-folders.ts'
import type { LayerStore } from '../../image/layer-store.ts'
import type { BorrowedSnapshot, Snapshotter } from '../../snapshot/snapshotter.ts'
import type { Container } from '../record/container.ts'
import type { ContainerRecord } from '../record/container-record.ts'

export interface ContainerRootsOptions {
  readonly snapshotter: Snapshotter
  readonly layers: LayerStore
  /** ID-mapped views of the engine's folders; undefined without userns-remap. */
  readonly mapped: MappedFolders | undefined
}

/** Root file systems of containers: the image's layers with a writable layer on top. */
export class ContainerRoots {
  readonly #options: ContainerRootsOptions

  constructor(options: ContainerRootsOptions) {
    this.#options = options
  }

  /** Layer directories, bottom first. */
  layers({ record }: Container): readonly string[] {
    return record.diffIds.map(diffId => this.#options.layers.directory(diffId))
  }

  /**
   * The ID-mapped views of the engine's folders that this container would use if started now. Undefined without
   * userns-remap, or with --userns=host.
   */
  mapped({ hostConfig }: Pick<ContainerRecord, 'hostConfig'>): MappedFolders | undefined {
    return hostConfig.UsernsMode === 'host' ? undefined : this.#options.mapped
  }

  /** @returns the mount point */
  mount(container: Container): Promise<string> {
    const mapped = this.mapped(container.record)
    const hasRun = container.state.status !== 'created'
    // Whether the ID mapping has changed since the container last ran.
    const isMappedAnew = hasRun && !isDeepStrictEqual(container.record.ids, mapped?.ids)
    return this.#options.snapshotter.mount(container.id, this.layers(container), mapped, { isMappedAnew })
  }

  unmount({ id }: Container): Promise<void> {
    return this.#options.snapshotter.unmount(id)
  }

  /** Mounts the root file system for access from the host, whether the container runs or not. */
  borrow(container: Container): Promise<BorrowedSnapshot> {
    return this.#options.snapshotter.borrow(container.id, this.layers(container), this.mapped(container.record))
  }
}
