import type { HostConfig } from '../../../../src/api/engine/engine-json.ts'
import type { Clock } from '../../../../src/base/clock.ts'
import { ShoalError } from '../../../../src/base/errors.ts'
import { createHexId } from '../../../../src/base/ids.ts'
import type { Random } from '../../../../src/base/random.ts'
import type { CreateContainerRequest } from '../../engine.ts'
import type { ImageStore, StoredImage } from '../../image/image-store.ts'
import type { ContainerNetworks } from '../../../network/container-networks.ts'
import { resolveInRoot } from '../../runtime/path-in-root.ts'
import type { Snapshotter } from '../../snapshot/snapshotter.ts'
import { mayBeInImage } from '../../volume/image-path.ts'
import type { LocalVolumes } from '../../volume/local-volumes.ts'
import type { BindSources } from './bind-sources.ts'
import type { Container } from '../record/container.ts'
import { checkName, completeHostConfig, mergeConfig, validateCreate } from './container-create.ts'
import { withDefaults, type ContainerDefaults } from './container-defaults.ts'
import { mountRequests } from './container-mounts.ts'
import type { HostFacts } from './host-facts.ts'
import { bridgeLinks } from '../record/bridge-links.ts'
import { endpointsByNetwork, withMainAddress } from '../record/main-endpoint.ts'
import { MountResolver } from './mount-resolver.ts'
import { checkPlatform } from './platform.ts'
import { withTaskDefaults } from './task-defaults.ts'
import { checkWorkingDirectory } from './working-directory.ts'
import { generateName } from '../record/container-names.ts'
import { isoTime, isTask, NEW_STATE, type ContainerRecord } from '../record/container-record.ts'
import type { ContainerTable } from '../record/container-table.ts'
import { checkLogOptions } from '../../log/log-options.ts'
import { networkedContainer } from '../record/networked-container.ts'

export interface CreatorOptions {
  readonly table: ContainerTable
  readonly images: ImageStore
  readonly volumes: LocalVolumes
  readonly snapshotter: Snapshotter
  readonly networks: ContainerNetworks
  readonly clock: Clock
  readonly random: Random
  /** Read at each create, because the default runtime may change. */
  readonly facts: () => HostFacts
  readonly hostname: string
  readonly binds: BindSources
  readonly dataRoot: string
  readonly defaultLog: DefaultLog
  readonly defaults: () => ContainerDefaults
}

/** The daemon's --log-driver and --log-opt. */
export interface DefaultLog {
  readonly driver: string
  readonly options: Readonly<Record<string, string>>
}

/** Creates containers on disk. A failed create leaves nothing behind. */
export class ContainerCreator {
  readonly #options: CreatorOptions
  readonly #mounts: MountResolver

  constructor(options: CreatorOptions) {
    this.#options = options
    this.#mounts = new MountResolver(options)
  }

  get facts(): HostFacts {
    return this.#options.facts()
  }

  async create(
    request: CreateContainerRequest,
  ): Promise<{ readonly container: Container; readonly warnings: readonly string[] }> {
    const name = request.name === undefined || request.name === '' ? undefined : checkName(request.name)
    const { image, unpin } = await this.#pinned(request)
    try {
      return await this.#create(request, image, name)
    } finally {
      await unpin()
    }
  }

  /**
   * Finds the image and pins its layers, so that they survive a removal of the image until the container references
   * them.
   * @throws `no-such-image` (not-found)
   */
  async #pinned({
    config: { Image: ref = '' },
    layers,
  }: CreateContainerRequest): Promise<{ readonly image: StoredImage; readonly unpin: () => Promise<void> }> {
    const { images } = this.#options
    if (layers !== undefined)
      return { image: { id: '', file: {}, diffIds: layers, sizeBytes: 0, origin: {} }, unpin: await images.pin(layers) }
    const image = images.get(ref)
    await images.marks.touch(image.id)
    const unpin = await images.pin(image.diffIds)
    // The image may have been removed before the pin took effect.
    if (images.find(image.id) !== undefined) return { image, unpin }
    await unpin()
    throw new ShoalError('not-found', 'no-such-image', `No such image: ${ref}`)
  }

  async #create(
    request: CreateContainerRequest,
    image: StoredImage,
    name: string | undefined,
  ): Promise<{ readonly container: Container; readonly warnings: readonly string[] }> {
    const { table, images, random } = this.#options
    const { facts } = this
    checkPlatform(request.platform ?? '', request.config.Image ?? '', image.file)
    const merged = mergeConfig(request.config, image.file.config ?? {})
    const { host: checked, warnings } = validateCreate(
      merged,
      completeHostConfig(this.#withDefaults(request, facts), facts),
      facts,
    )
    const hostConfig = this.#withIds(checked)
    checkLogOptions(hostConfig.LogConfig?.Type ?? '', hostConfig.LogConfig?.Config ?? {})
    await checkWorkingDirectory(
      merged.WorkingDir ?? '',
      image.diffIds.map(diffId => images.layers.directory(diffId)).reverse(),
    )
    const id = createHexId(random)
    const config = {
      ...merged,
      Hostname: this.#hostname(merged.Hostname, hostConfig.NetworkMode, hostConfig.UTSMode, id),
    }
    const chosen = name ?? generateName(random, taken => table.hasName(taken))
    table.reserve(chosen, id)
    try {
      const asked = {
        id,
        name: chosen,
        config,
        hostConfig,
        endpoints: withMainAddress(
          endpointsByNetwork(request.networkingConfig?.EndpointsConfig ?? {}),
          hostConfig.NetworkMode ?? 'default',
          config.MacAddress ?? '',
        ),
      }
      const { mode, endpoints, hasLeftMode } = await this.#options.networks.choose(networkedContainer(asked))
      const base = {
        ...asked,
        endpoints,
        ...(hasLeftMode === true ? { hasLeftMode } : {}),
        ...(config.NetworkDisabled === true ? {} : { hostConfig: { ...hostConfig, NetworkMode: mode } }),
      }
      const mounts = await this.#mounts.resolve(
        [...mountRequests(hostConfig, Object.keys(config.Volumes ?? {}), request.shallowReadOnly)],
        hostConfig.VolumesFrom ?? [],
        id,
      )
      const record: ContainerRecord = {
        ...base,
        ...(request.otherNames !== undefined && { otherNames: request.otherNames }),
        created: isoTime(this.#options.clock.nowMs()),
        imageId: image.id,
        diffIds: image.diffIds,
        mounts,
        ...((request.secretEnv ?? []).length > 0 && { hasSecretEnv: true }),
        state: NEW_STATE,
        restartCount: 0,
        stoppedByUser: false,
      }
      const layers = image.diffIds.map(diffId => images.layers.directory(diffId))
      await this.#options.snapshotter.prepare(id, layers)
      await this.#fillVolumes(record, layers)
      return { container: await table.add(record), warnings }
    } catch (error) {
      table.release(chosen)
      await this.#options.snapshotter.remove(id)
      await this.#options.volumes.removeOwned(id)
      throw error
    } finally {
      this.#options.volumes.letGo(id)
    }
  }

  #withDefaults(request: CreateContainerRequest, { cgroupVersion }: HostFacts): HostConfig {
    const defaults = this.#options.defaults()
    const host = withDefaults(
      withDefaultLog(request.hostConfig ?? {}, this.#options.defaultLog),
      defaults,
      cgroupVersion,
    )
    return defaults.tasks !== undefined && isTask(request) ? withTaskDefaults(host, defaults.tasks) : host
  }

  /** Copies the image's files at each volume's mount point into empty volumes. */
  async #fillVolumes(record: ContainerRecord, layers: readonly string[]): Promise<void> {
    const { snapshotter, volumes } = this.#options
    for (const mount of record.mounts) {
      if (!mount.copyUp || mount.Name === undefined || !(await mayBeInImage(layers, mount.Destination))) continue
      const borrowed = await snapshotter.borrow(record.id, layers)
      try {
        await volumes.copyUp(mount.Name, await resolveInRoot(borrowed.root, mount.Destination), mount.subpath)
      } finally {
        await borrowed[Symbol.asyncDispose]()
      }
    }
  }

  /** Replaces names of other containers by their ids, so that references survive a rename. */
  #withIds(host: HostConfig): HostConfig {
    const { table } = this.#options
    const idOf = (mode: string | undefined, find: (ref: string) => Container | undefined): string | undefined => {
      if (mode === undefined || !mode.startsWith('container:')) return mode
      return `container:${find(mode.slice('container:'.length))?.id ?? mode.slice('container:'.length)}`
    }
    const links = bridgeLinks({ hostConfig: host }).map(({ target, alias }) => {
      const found = table.find(target)
      if (found === undefined)
        throw new ShoalError(
          'invalid-argument',
          'no-such-container',
          `could not get container for ${target}: No such container: ${target}`,
        )
      return `${found.id}:${alias}`
    })
    return {
      ...host,
      ...(links.length === 0 ? {} : { Links: links }),
      ...(host.NetworkMode === undefined ? {} : { NetworkMode: idOf(host.NetworkMode, ref => table.find(ref)) ?? '' }),
      ...(host.IpcMode === undefined ? {} : { IpcMode: idOf(host.IpcMode, ref => table.get(ref)) ?? '' }),
      ...(host.PidMode === undefined ? {} : { PidMode: idOf(host.PidMode, ref => table.get(ref)) ?? '' }),
    }
  }

  #hostname(asked: string | undefined, network: string | undefined, uts: string | undefined, id: string): string {
    if (asked !== undefined && asked !== '') return asked
    return network === 'host' || uts === 'host' ? this.#options.hostname : id.slice(0, 12)
  }
}

/** The daemon's default log options apply only to its default driver. */
function withDefaultLog(host: HostConfig, fallback: DefaultLog): HostConfig {
  const { Type: type = '', Config: options } = host.LogConfig ?? {}
  const driver = type === '' ? fallback.driver : type
  return {
    ...host,
    LogConfig: {
      Type: driver as 'json-file',
      Config: { ...(driver === fallback.driver ? fallback.options : {}), ...options },
    },
  }
}
