/** Adapts a Compose project to the cluster, and uploads its mounted folders as images. */
import { createReadStream } from 'node:fs'
import { hostname } from 'node:os'
import { posix } from 'node:path'
import type { Readable } from 'node:stream'
import type { SystemInfo } from '../../api/engine/engine-json.ts'
import type { Service } from '../../api/engine/swarm-json.ts'
import { stackImageName } from '../../api/swarm/stack-image-names.ts'
import { ShoalError } from '../../base/errors.ts'
import type { StackModel } from '../../compose/model.ts'
import { adaptProject, type Project, type ProjectOptions } from '../../compose/project/adapt-project.ts'
import { dataVolumeKeys } from '../../compose/project/data-folders.ts'
import { mapServices } from '../../compose/project/map-services.ts'
import { withStoredFolders, type ShippedFolder, type StoredFolder } from '../../compose/project/ship-mounts.ts'
import { imageKey } from '../../features/pushed-images/cli/build-order.ts'
import { storeArchiveAsImage } from '../../features/pushed-images/cli/store-archive.ts'
import { createSha256 } from '../../system/sha256.ts'
import { packTar } from '../../system/tar.ts'
import { printError, type CliContext } from '../cli-context.ts'
import { printWarnings, sopsFilesOf } from './load-for-command.ts'
import { stackServices } from './stack-services.ts'

const HASH_LENGTH = 24

export interface ReadOptions extends Pick<
  ProjectOptions,
  'hostNodes' | 'unchanged' | 'deployedVolumes' | 'deployedPaths' | 'deployedCopies' | 'emptyFolders'
> {
  /** The folder of the first Compose file. */
  readonly folder: string
  /** Whether writable relative mounts may stay bind mounts when the cluster is only this computer. */
  readonly mayBind?: boolean
  /** Adapt only the mounts, and keep the semantics of `stack deploy` for everything else. */
  readonly usesStackSemantics?: boolean
  /** The daemon's information, if the caller has it. */
  readonly info?: SystemInfo
}

/**
 * Prepares a loaded model for this cluster, and prints the warnings. Nothing is sent yet.
 * @throws ShoalError `bad-stack-file` with all that must be changed
 */
export async function readProject(
  context: CliContext,
  stack: string,
  model: StackModel,
  {
    folder,
    mayBind = true,
    usesStackSemantics,
    hostNodes,
    unchanged,
    deployedVolumes,
    deployedPaths,
    deployedCopies,
    emptyFolders,
    info,
  }: ReadOptions,
): Promise<Project> {
  const api = context.api()
  const { Name, Swarm } = info ?? (await api.get('/info'))
  const nodeCount = Swarm?.Nodes ?? 1
  // A Unix socket does not prove that the daemon is local: ssh and virtual machines forward sockets.
  const isLocalDaemon = (await api.endpoint()).kind === 'unix' && process.platform === 'linux' && Name === hostname()
  const localNode = mayBind && isLocalDaemon && nodeCount === 1 ? Swarm?.NodeID : undefined
  const sops = sopsFilesOf(context)
  const options = {
    stack,
    folder,
    nodeCount,
    localNode,
    usesStackSemantics,
    hostNodes,
    unchanged,
    deployedVolumes,
    deployedPaths,
    deployedCopies,
    emptyFolders,
    ...(usesStackSemantics !== true && { sops }),
  }
  const project = await sops.run(() => adaptProject(model, options))
  printWarnings(context, project.warnings)
  if (localNode !== undefined && usesStackSemantics !== true) await warnOfUnusedVolumes(context, stack, model, folder)
  return project
}

/** A data folder that is bound here may have become a volume before, when another computer deployed it. */
async function warnOfUnusedVolumes(
  context: CliContext,
  stack: string,
  model: StackModel,
  folder: string,
): Promise<void> {
  const keys = dataVolumeKeys(model, { folder, root: folder })
  if (keys.size === 0) return
  const { Volumes } = await context.api().get('/volumes')
  for (const [path, key] of keys)
    if (Volumes?.some(({ Name }) => Name === `${stack}_${key}`))
      printError(
        context,
        `Warning: the data of ${path} from an earlier deployment is in the volume ${stack}_${key}, which this bind ` +
          'mount does not use. To use it, run shoal up from another computer',
      )
}

/**
 * Gives each service that has `build:` and no `image:` the image STACK_SERVICE. A service without `build:` may refer to
 * a built image by an alias: `app:latest` for `app`, a name in `build.tags`, or Compose's STACK-SERVICE. The alias is
 * replaced with the `image` of the service that builds it.
 */
export function withImageNames(stack: string, model: StackModel): StackModel {
  const built = new Map<string | undefined, string>()
  const named = mapServices(model, (service, name) => {
    if (service.build === undefined) return service
    const image = service.image || stackImageName(stack, name)
    const names = [image, ...(service.build.tags ?? []), ...(service.image ? [] : [`${stack}-${name}`.toLowerCase()])]
    for (const key of names.map(imageKey)) if (key !== undefined && !built.has(key)) built.set(key, image)
    return { ...service, image }
  })
  return mapServices(named, service => {
    const image = service.build === undefined ? built.get(imageKey(service.image ?? '')) : undefined
    return image === undefined ? service : { ...service, image }
  })
}

/**
 * Stores the mounted folders that have changed as images in the cluster.
 * @returns the model to deploy
 * @throws ShoalError `files-changed`, `managers-outdated`
 */
export async function storeProject(context: CliContext, { stack, model, folders }: Project): Promise<StackModel> {
  if (folders.length === 0) return model
  const running = await stackServices(context, stack)
  const stored = new Map<string, StoredFolder>()
  for (const folder of folders) stored.set(folder.name, await storeFolder(context, stack, folder, running))
  return withStoredFolders(model, stored)
}

/**
 * Stores one folder as an image, unless the stack already mounts the same content. Files keep their modification times,
 * from which web servers make ETags, but a fresh checkout with new times must not replace tasks. So the path inside the
 * image is a content hash, and a mounted image with that path is reused.
 */
async function storeFolder(
  context: CliContext,
  stack: string,
  folder: ShippedFolder,
  running: readonly Service[],
): Promise<StoredFolder> {
  const name = stackImageName(stack, folder.name)
  const subpath = await contentHash(folder, context.signal)
  const unchangedMount = running
    .flatMap(({ Spec }) => Spec?.TaskTemplate?.ContainerSpec?.Mounts ?? [])
    .find(({ Source = '', ImageOptions }) => Source.startsWith(`${name}:`) && ImageOptions?.Subpath === subpath)
  if (unchangedMount?.Source !== undefined) return { reference: unchangedMount.Source, subpath }
  const reference = await storeArchiveAsImage(context, { stack, name, open: () => packFolder(folder, subpath) })
  if ((await contentHash(folder, context.signal)) !== subpath) throw filesChanged(`the files of ${name}`)
  return { reference, subpath }
}

/** Packs a mounted folder or file into a tar stream, under the name `top`. */
function packFolder({ entries }: Pick<ShippedFolder, 'entries'>, top: string): Readable {
  return packTar(async tar => {
    for (const { name, path, target, mtimeMs, ...rest } of entries) {
      const header = { ...rest, name: posix.join(top, name), mtime: new Date(mtimeMs) }
      if (path === undefined) await tar.add({ ...header, ...(target !== undefined && { linkname: target }) })
      else
        await tar.addStream(header, createReadStream(path)).catch((cause: unknown) => {
          throw filesChanged(path, cause)
        })
    }
  })
}

/** A hash of a folder's file names, contents, modes and links. Modification times are left out. */
export async function contentHash({ entries }: ShippedFolder, signal: AbortSignal): Promise<string> {
  const hash = createSha256()
  const timeless = entries.map(entry => ({ ...entry, mtimeMs: 0 }))
  for await (const chunk of packFolder({ entries: timeless }, 'files') as AsyncIterable<Uint8Array>) {
    signal.throwIfAborted()
    hash.update(chunk)
  }
  return hash.digest('hex').slice(0, HASH_LENGTH)
}

function filesChanged(what: string, cause?: unknown): ShoalError {
  return new ShoalError('conflict', 'files-changed', `${what} changed during the deployment; try again`, { cause })
}
