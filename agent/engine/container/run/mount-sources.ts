import { existsSync, mkdirSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { ErrorCode } from '../../../../src/base/error-code.ts'
import { ShoalError } from '../../../../src/base/errors.ts'
import { rootOf } from '../../../kernel/id-mapping.ts'
import type { KernelMounts } from '../../../kernel/kernel.ts'
import type { ContainerSandbox } from '../../../network/container-networks.ts'
import type { LayerStore } from '../../image/layer-store.ts'
import type { OciMount, SpecInput } from '../../runtime/oci-spec.ts'
import { resolveInRoot } from '../../runtime/path-in-root.ts'
import type { LocalVolumes } from '../../volume/local-volumes.ts'
import type { MountedSubpath, SubpathMounts } from '../../volume/subpath-mounts.ts'
import { defaultPropagation, type BindSources } from '../create/bind-sources.ts'
import { ociMount, type SourceFacts } from '../create/container-mounts.ts'
import { isUp, type ContainerMount, type ContainerRecord } from '../record/container-record.ts'
import type { ContainerTable } from '../record/container-table.ts'
import type { Container } from '../record/container.ts'
import { networkOwner } from './container-namespaces.ts'
import type { ContainerRoots } from './container-roots.ts'
import { HostMounts } from './host-mounts.ts'

export interface MountSourcesOptions {
  readonly table: ContainerTable
  readonly roots: ContainerRoots
  readonly layers: LayerStore
  readonly volumes: LocalVolumes
  readonly subpaths: SubpathMounts
  readonly mounts: KernelMounts
  readonly binds: BindSources
  readonly dataRoot: string
}

/** Prepares the host side of a container's mounts, and releases it after the run. */
export class MountSources {
  readonly #options: MountSourcesOptions
  readonly #hostMounts: HostMounts
  readonly #memory: SharedMemory

  constructor(options: MountSourcesOptions) {
    const { table, roots, mounts } = options
    this.#options = options
    this.#hostMounts = new HostMounts(mounts, id => table.directory(id))
    this.#memory = new SharedMemory({ table, roots, mounts, hostMounts: this.#hostMounts })
  }

  /** @param subpaths receives mounts that the caller disposes once the runtime has started the container */
  async prepare(
    container: Container,
    sandbox: ContainerSandbox,
    subpaths: MountedSubpath[],
  ): Promise<readonly OciMount[]> {
    const result: OciMount[] = []
    for (const [index, mount] of container.record.mounts.entries()) {
      const source = await this.#sourceOf(container, { mount, index, subpaths })
      const Propagation = mount.Type === 'bind' ? this.#propagation(source, mount.Propagation) : mount.Propagation
      result.push(ociMount({ ...mount, Propagation }, source, this.#sourceFacts(mount, source)))
    }
    return [...result, ...this.#etcFileMounts(container, sandbox)]
  }

  sharedMemory(record: ContainerRecord): Promise<SpecInput['shm']> {
    return this.#memory.of(record)
  }

  /** One promise for each source, since they can be released in parallel. */
  release({ id, record }: Container): readonly Promise<void>[] {
    return [
      this.#hostMounts.release(id),
      ...record.mounts.map(async mount => {
        if (mount.Type === 'volume' && mount.Name !== undefined)
          await this.#options.volumes.release(mount.Name, id, true)
      }),
    ]
  }

  #sourceFacts(mount: ContainerMount, source: string): SourceFacts {
    if (mount.Type === 'tmpfs') return { restrictions: [], isDirectory: true }
    return {
      restrictions: this.#options.mounts.restrictions(source),
      isDirectory: statSync(source, { throwIfNoEntry: false })?.isDirectory() !== false,
    }
  }

  async #sourceOf(
    container: Container,
    {
      mount,
      index,
      subpaths,
    }: { readonly mount: ContainerMount; readonly index: number; readonly subpaths: MountedSubpath[] },
  ): Promise<string> {
    const { roots, layers: store, volumes } = this.#options
    const mapped = roots.mapped(container.record)
    if (mount.Type === 'image') {
      const layers = (mount.image?.diffIds ?? []).map(diffId => store.directory(diffId))
      const files = await this.#hostMounts.image(container.id, index, layers, mapped)
      return mount.subpath === undefined ? files : resolveInRoot(files, mount.subpath)
    }
    if (mount.Type !== 'volume' || mount.Name === undefined) return this.#options.binds.reachable(mount)
    const found = await volumes.acquire(mount.Name, container.id, {
      destination: mount.Destination,
      writable: mount.RW,
    })
    const data = mapped?.view(found) ?? found
    if (mount.subpath === undefined) return data
    const part = await this.#options.subpaths.mount(data, mount.subpath)
    subpaths.push(part)
    return part.path
  }

  /** Checks that the source's mount supports the propagation mode. An unsupported default falls back to rprivate. */
  #propagation(source: string, mode: string): string {
    if (!/shared|slave/.test(mode)) return mode
    const { mounts, dataRoot } = this.#options
    const hostMount = mounts.propagation(source)
    if (hostMount === undefined || hostMount.isShared || (mode.includes('slave') && hostMount.isSlave)) return mode
    if (mode === defaultPropagation(source, dataRoot)) return 'rprivate'
    throw new ShoalError(
      'invalid-argument',
      'not-a-shared-mount',
      `path ${source} is mounted on ${hostMount.mountPoint} but it is not a ` +
        `shared${mode.includes('slave') ? ' or slave' : ''} mount`,
    )
  }

  /** /etc/hosts, /etc/hostname and /etc/resolv.conf, unless the user mounts over them. */
  #etcFileMounts(container: Container, sandbox: ContainerSandbox): readonly OciMount[] {
    const { table, roots } = this.#options
    const directory = table.directory(container.id)
    const view = (path: string): string => roots.mapped(container.record)?.view(path) ?? path
    mkdirSync(directory, { recursive: true })
    const files = {
      hosts: sandbox.hosts,
      hostname: `${container.record.config.Hostname ?? ''}\n`,
      'resolv.conf': sandbox.resolvConf,
    }
    const taken = new Set(container.record.mounts.map(mount => mount.Destination))
    const access = container.record.hostConfig.ReadonlyRootfs === true ? ['ro'] : []
    return Object.entries(files)
      .filter(([name]) => !taken.has(`/etc/${name}`))
      .map(([name, text]) => {
        writeFileSync(join(directory, name), text, { mode: 0o644 })
        return {
          destination: `/etc/${name}`,
          type: 'bind',
          source: view(this.#fileOfNetworkOwner(container, name) ?? join(directory, name)),
          options: ['rbind', ...access, 'rprivate'],
        }
      })
  }

  /** As in Docker, containers in one network namespace share these files: a VPN client puts its name server there. */
  #fileOfNetworkOwner(container: Container, name: string): string | undefined {
    const { table } = this.#options
    const owner = networkOwner(table, container)
    const path = join(table.directory(owner.id), name)
    return owner !== container && existsSync(path) ? path : undefined
  }
}

export interface SharedMemoryOptions {
  readonly table: ContainerTable
  readonly roots: ContainerRoots
  readonly hostMounts: HostMounts
  readonly mounts: KernelMounts
}

const SHM_RESTRICTIONS = ['nosuid', 'nodev', 'noexec'] as const

/**
 * Chooses the source of a container's /dev/shm. `--ipc container:…` must lead to a container whose IPC mode is
 * `shareable` or `host`.
 */
class SharedMemory {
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
