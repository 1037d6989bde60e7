import { existsSync } from 'node:fs'
import { stat } from 'node:fs/promises'
import type { Volume } from '../../../../src/api/engine/engine-json.ts'
import { hasCode, messageOf, ShoalError } from '../../../../src/base/errors.ts'
import { makeDirectory } from '../../../disk/durable-file.ts'
import type { ImageStore } from '../../image/image-store.ts'
import type { LocalVolumes } from '../../volume/local-volumes.ts'
import type { ContainerMount } from '../record/container-record.ts'
import type { ContainerTable } from '../record/container-table.ts'
import { checkPropagation, defaultPropagation, type BindSources } from './bind-sources.ts'
import type { MountRequest } from './container-mounts.ts'

export interface MountResolverOptions {
  readonly table: ContainerTable
  readonly images: ImageStore
  readonly volumes: LocalVolumes
  readonly binds: BindSources
  readonly dataRoot: string
}

/** Looks up the sources of a new container's mounts. Creates missing volumes and, for `-v`, missing directories. */
export class MountResolver {
  readonly #options: MountResolverOptions

  constructor(options: MountResolverOptions) {
    this.#options = options
  }

  /** Resolves the mounts of a create request, and adds those of --volumes-from at free targets. */
  async resolve(
    requests: readonly MountRequest[],
    from: readonly string[],
    containerId: string,
  ): Promise<readonly ContainerMount[]> {
    const mounts: ContainerMount[] = []
    for (const request of requests) mounts.push(await this.#mount(request, containerId))
    const targets = new Set(mounts.map(mount => mount.Destination))
    return [...mounts, ...from.flatMap(ref => this.#mountsOf(ref)).filter(mount => !targets.has(mount.Destination))]
  }

  /** Mounts of another container, for --volumes-from NAME[:ro]. */
  #mountsOf(ref: string): readonly ContainerMount[] {
    const [name = '', mode = 'rw'] = ref.split(':')
    if (ref === '')
      throw new ShoalError('invalid-argument', 'invalid-mount', 'volumes-from specification cannot be an empty string')
    return this.#options.table
      .get(name)
      .record.mounts.filter(mount => mount.Type !== 'tmpfs')
      .map(mount => ({ ...mount, Mode: '', RW: mount.RW && mode !== 'ro', copyUp: false, anonymous: false }))
  }

  async #mount(request: MountRequest, containerId: string): Promise<ContainerMount> {
    switch (request.kind) {
      case 'tmpfs':
        return {
          Type: 'tmpfs',
          Source: '',
          Destination: request.target,
          Mode: '',
          RW: !request.readOnly,
          Propagation: '',
          copyUp: false,
          anonymous: false,
          recursive: false,
          tmpfsOptions: request.options,
        }
      case 'bind': {
        const source = await this.#bindSource(request)
        checkPropagation(source, this.#options.dataRoot, request.propagation)
        await prepareSource(source, request.createSource)
        return {
          Type: 'bind',
          Source: request.source,
          Destination: request.target,
          Mode: request.mode,
          RW: !request.readOnly,
          Propagation:
            request.propagation !== ''
              ? request.propagation
              : request.recursive
                ? defaultPropagation(source, this.#options.dataRoot)
                : 'rprivate',
          copyUp: false,
          anonymous: false,
          recursive: request.recursive,
          ...(request.readOnlyReach === undefined ? {} : { readOnlyReach: request.readOnlyReach }),
        }
      }
      case 'image': {
        const image = this.#options.images.get(request.image)
        return {
          Type: 'image',
          Name: request.image,
          Source: request.image,
          Destination: request.target,
          Mode: '',
          RW: false,
          Propagation: '',
          copyUp: false,
          anonymous: false,
          recursive: true,
          image: { id: image.id, diffIds: image.diffIds },
          ...(request.subpath === undefined ? {} : { subpath: request.subpath }),
        }
      }
      case 'volume': {
        const volume = await this.#volume(request, containerId)
        return {
          Type: 'volume',
          Name: volume.Name,
          Source: volume.Mountpoint ?? '',
          Destination: request.target,
          Driver: volume.Driver ?? 'local',
          Mode: request.mode,
          RW: !request.readOnly,
          Propagation: '',
          copyUp: !request.noCopy,
          anonymous: request.name === undefined,
          recursive: true,
          ...(request.subpath === undefined ? {} : { subpath: request.subpath }),
        }
      }
    }
  }

  async #bindSource(request: Extract<MountRequest, { readonly kind: 'bind' }>): Promise<string> {
    const { source: Source, propagation: Propagation, createSource } = request
    try {
      return await this.#options.binds.reachable({ Type: 'bind', Source, Propagation })
    } catch (error) {
      if (!hasCode(error, 'disk-missing') || createSource) throw error
      // As for any source that does not exist, a task is rejected, and its replacement may run on another node.
      await this.#options.binds.requireAnswer(Source)
      if (!existsSync(Source)) throw noSuchSource(`${Source} (${messageOf(error)})`, error)
      throw error
    }
  }

  #volume(request: Extract<MountRequest, { readonly kind: 'volume' }>, containerId: string): Promise<Volume> {
    const unlessEmpty = (map: Readonly<Record<string, string>>): Readonly<Record<string, string>> | null =>
      Object.keys(map).length === 0 ? null : map
    return this.#options.volumes.create(
      {
        Name: request.name,
        Driver: request.driver,
        DriverOpts: unlessEmpty(request.options),
        Labels: unlessEmpty(request.labels),
      },
      containerId,
    )
  }
}

/** `-v` creates a missing source directory; `--mount` refuses it. */
async function prepareSource(path: string, create: boolean): Promise<void> {
  if (create) {
    await makeDirectory(path)
    return
  }
  await stat(path).catch((cause: unknown) => {
    throw noSuchSource(path, cause)
  })
}

function noSuchSource(path: string, cause: unknown): ShoalError {
  const message = `invalid mount config for type "bind": bind source path does not exist: ${path}`
  return new ShoalError('invalid-argument', 'invalid-mount', message, { cause })
}
