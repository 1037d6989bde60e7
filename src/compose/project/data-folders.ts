/** Writable relative mounts such as `./data`, which become volumes because the nodes lack the project's folder. */
import { existsSync, realpathSync } from 'node:fs'
import { basename, isAbsolute, join, posix, relative, sep } from 'node:path'
import { previewIdOf } from '../../api/swarm/labels/preview.ts'
import { DATA_FOLDER_LABEL } from '../../api/swarm/stack.ts'
import type { Faults } from '../load/faults.ts'
import type { MountModel, ServiceModel } from '../model-service.ts'
import type { StackModel } from '../model.ts'
import { isSingleReplica } from './adapt-services.ts'
import { reporterAt } from './reporter.ts'
import { withConstraint, type HostNodes } from './host-data.ts'
import { isWithin } from './local-tree.ts'
import { mapServices } from './map-services.ts'
import { nameForPath, VOLUME_NAME_MAX, volumeDefinition } from './names.ts'
import { hasFiles, isWritten, kindOf, needsSeveralNodes } from './written-mounts.ts'

const NO_COPY = { nocopy: true }

/** A folder or file of the project whose data a volume keeps. */
export interface DataFolder {
  /** The volume's key in the model. */
  readonly volume: string
  /** The path as written in the Compose file. */
  readonly path: string
  /** The absolute path on this computer. */
  readonly source: string
  /** What a new volume is filled with. A file lies in the volume under its own name. */
  readonly content: 'none' | 'folder' | 'file'
  /** Subpaths of the volume that have mounts of their own, and so must exist. */
  readonly subpaths: readonly string[]
  /** Whether the project is a git checkout. */
  readonly isInGit: boolean
  /** A preview gets only files that git tracks, and so none of the project's data. */
  readonly isOfPreview: boolean
  /** Whether it contains the Compose file or the build context of a service that mounts it, or lies in that context. */
  readonly code?: 'contains' | 'inside' | undefined
}

interface ProjectLayout {
  /** The folder of the first Compose file. */
  readonly folder: string
  /** Only what lies in this folder is copied; a path without symbolic links. */
  readonly root: string
  /** The keys of the volumes that the deployed stack mounts. */
  readonly deployedVolumes?: ReadonlySet<string> | undefined
  /** The host paths that the deployed stack writes. */
  readonly deployedPaths?: readonly string[] | undefined
  readonly hostNodes?: HostNodes | undefined
  /** The folders without `:ro` that get no volume. */
  readonly copies?: ReadonlySet<string>
}

interface RelativeMount {
  readonly name: string
  readonly service: ServiceModel
  readonly mount: MountModel
  readonly at: number
  readonly source: string
}

/**
 * Turns the data folders that the deployed stack writes through bind mounts into host paths of their node. A copy would
 * miss later writes, and a rollback would return to the folder without the writes to the copy.
 */
export function withBoundFolders(model: StackModel, layout: ProjectLayout, faults: Faults): StackModel {
  const uses = relativeMountsOf(model)
  const bound = outermostData(uses, layout).flatMap(use => {
    const path = deployedPathOf(use, layout)
    if (path === undefined) return []
    const node = layout.hostNodes?.paths?.get(path)
    reporterAt(model, faults, ['services', use.name, 'volumes', use.at]).warn(
      [],
      `${use.mount.relative?.path} stays a bind mount${node === undefined ? '' : ` on node ${node}`}, since the ` +
        'stack writes to it. To copy it into a volume, run shoal compose down and shoal up here',
    )
    return { source: use.source, node }
  })
  return mapServices(model, (service, name) =>
    uses.reduce((result, use) => {
      const folder = use.name === name ? bound.find(({ source }) => isWithin(source, use.source)) : undefined
      if (folder === undefined) return result
      const { relative: _, ...mount } = use.mount
      const volumes = result.volumes?.with(use.at, { ...mount, bind: { create_host_path: true, ...mount.bind } })
      const changed = { ...result, volumes }
      return folder.node === undefined ? changed : withConstraint(changed, `node.hostname==${folder.node}`)
    }, service),
  )
}

/** The deployed host path that is the folder, a part of it, or a folder of the project above it. */
function deployedPathOf({ mount, source }: RelativeMount, layout: ProjectLayout): string | undefined {
  if (layout.deployedVolumes?.has(volumeKeyOf(mount, layout.folder)) === true) return undefined
  const folder = withoutLinks(source)
  return layout.deployedPaths?.find(deployed => {
    const path = withoutLinks(deployed)
    return isWithin(folder, path) || (isWithin(path, folder) && isWithin(layout.root, path))
  })
}

function withoutLinks(path: string): string {
  try {
    return realpathSync.native(path)
  } catch {
    return path
  }
}

/** Gives each outermost data folder a volume. All mounts of the folder, or of a part of it, mount that volume. */
export function withDataVolumes(
  model: StackModel,
  layout: ProjectLayout,
  faults: Faults,
): { readonly model: StackModel; readonly folders: readonly DataFolder[] } {
  const uses = relativeMountsOf(model)
  // Not even a deployed volume can serve tasks on several nodes. `up` asks before it detaches one.
  const isCopied = ({ source, mount }: RelativeMount): boolean =>
    !isWritten(mount, layout.copies ?? new Set()) && kindOf(source) === 'folder' && needsSeveralNodes(model, source)
  const outermost = outermostData(uses, layout).filter(use => !isCopied(use))
  const folders = outermost.map(use => {
    const folder = dataFolderOf(use, uses, layout)
    if (folder.content !== 'none' && !isWithin(layout.root, realpathSync.native(use.source)))
      reporterAt(model, faults, ['services', use.name, 'volumes', use.at]).fault(
        [],
        `${folder.path} is outside the project, so its files are not sent. Move it into the project, or use a named ` +
          'volume and copy them there with shoal volume cp',
      )
    warnOfOneNode(model, use.source, uses, faults)
    return folder
  })
  const labels = { [DATA_FOLDER_LABEL]: 'true' }
  const volumes = folders.map(
    ({ volume }, at) => [volume, { ...volumeDefinition(model, outermost[at]?.service, volume), labels }] as const,
  )
  const converted = mapServices(model, (service, name) =>
    service.volumes === undefined || !uses.some(use => use.name === name)
      ? service
      : {
          ...service,
          volumes: withInnerVolumes(
            service.volumes.map(mount => asVolume(mount, folders)),
            folders,
          ),
        },
  )
  return { model: { ...converted, volumes: { ...model.volumes, ...Object.fromEntries(volumes) } }, folders }
}

/** A volume keeps all its tasks on one node, which a file with replicas or constraints does not expect. */
function warnOfOneNode(model: StackModel, folder: string, uses: readonly RelativeMount[], faults: Faults): void {
  const users = uses.filter(({ source }) => isWithin(folder, source))
  const isImpossible = needsSeveralNodes(model, folder)
  if (!isImpossible && users.every(({ service }) => isSingleReplica(service))) return
  const effect = isImpossible
    ? 'its tasks have to share a node, which the file does not allow'
    : 'the replicas that mount it share a node'
  for (const { name, at, mount } of users.filter(use => use.mount.read_only !== true))
    reporterAt(model, faults, ['services', name, 'volumes', at]).warn(
      [],
      `${mount.relative?.path} is writable, so ${effect}. If they only read it, add :ro`,
    )
}

/** The volume that each data folder would get: its key, by the folder's path as written. */
export function dataVolumeKeys(model: StackModel, layout: ProjectLayout): ReadonlyMap<string, string> {
  const uses = outermostData(relativeMountsOf(model), layout)
  return new Map(uses.map(({ mount }) => [mount.relative?.path ?? '', volumeKeyOf(mount, layout.folder)]))
}

/** Skips global services, which would get a separate volume on each node. */
function relativeMountsOf({ services }: StackModel): readonly RelativeMount[] {
  return Object.entries(services)
    .filter(([, { deploy }]) => deploy?.mode?.startsWith('global') !== true)
    .flatMap(([name, service]) =>
      (service.volumes ?? []).flatMap((mount, at) =>
        mount.relative === undefined ? [] : { name, service, mount, at, source: mount.source ?? '' },
      ),
    )
}

/** The first mount of each data folder that lies in no other. */
function outermostData(uses: readonly RelativeMount[], layout: ProjectLayout): readonly RelativeMount[] {
  const written = uses.filter(use => isData(use, layout))
  return written.filter(
    use =>
      use === written.find(({ source }) => source === use.source) &&
      !written.some(({ source }) => source !== use.source && isWithin(source, use.source)),
  )
}

function isData({ mount, service, source }: RelativeMount, layout: ProjectLayout): boolean {
  const { folder, deployedVolumes, copies = new Set() } = layout
  // A file that is already deployed as a volume stays one, even if it no longer looks like data.
  const isDeployed = deployedVolumes?.has(volumeKeyOf(mount, folder)) === true
  if (mount.read_only === true || !(isDeployed || isWritten(mount, copies))) return false
  const kind = kindOf(source)
  // A preview gets none of the project's data. A folder's volume can start empty, but a single file's cannot.
  return kind === 'file' ? !isOfPreview(service) : kind !== 'other'
}

function dataFolderOf(
  { mount, service, source }: RelativeMount,
  uses: readonly RelativeMount[],
  { folder, root }: ProjectLayout,
): DataFolder {
  const path = mount.relative?.path ?? ''
  const kind = kindOf(source)
  const isInGit = existsSync(join(root, '.git'))
  const mayBeFilled = !isOfPreview(service) || (isInGit && isWithin(root, withoutLinks(source)))
  const isFilled = kind === 'folder' && mayBeFilled && hasFiles(source)
  const inner = uses.filter(use => use.source !== source && isWithin(source, use.source))
  return {
    volume: volumeKeyOf(mount, folder),
    path,
    source,
    content: kind === 'file' ? 'file' : isFilled ? 'folder' : 'none',
    subpaths: [...new Set(inner.map(use => withSlashes(relative(source, use.source))))].sort(),
    isInGit,
    isOfPreview: isOfPreview(service),
    code: codeIn(source, uses, folder),
  }
}

function codeIn(source: string, uses: readonly RelativeMount[], folder: string): DataFolder['code'] {
  const contexts = uses
    .flatMap(({ source: mounted, service: { build } }) =>
      mounted === source && build ? (build.context ?? folder) : [],
    )
    .filter(context => isAbsolute(context))
  if ([folder, ...contexts].some(each => isWithin(source, each))) return 'contains'
  return contexts.some(context => isWithin(context, source)) ? 'inside' : undefined
}

/** Derives the volume's key from the relative path, so that it is the same on every computer. */
function volumeKeyOf({ source = '', relative: written }: MountModel, folder: string): string {
  const path = written?.path ?? ''
  return nameForPath(
    path.startsWith('~') ? path.replace(/\/+$/, '') : withSlashes(relative(folder, source)),
    VOLUME_NAME_MAX,
  )
}

function asVolume(mount: MountModel, folders: readonly DataFolder[]): MountModel {
  const { source = '', target = '', read_only: isReadOnly } = mount
  const folder = mount.relative && folders.find(each => isWithin(each.source, source))
  if (folder === undefined) return mount
  const subpath = folder.content === 'file' ? basename(source) : withSlashes(relative(folder.source, source))
  return {
    type: 'volume',
    source: folder.volume,
    target,
    ...(isReadOnly === true && { read_only: true }),
    ...(subpath !== '' && { volume: { subpath, nocopy: true } }),
  }
}

/** A read-only copy of `.` would lack what is written to `./data`, so that folder's volume is mounted inside it. */
function withInnerVolumes(mounts: readonly MountModel[], folders: readonly DataFolder[]): readonly MountModel[] {
  const inside = ({ source = '', relative: written }: MountModel): readonly DataFolder[] =>
    written === undefined ? [] : folders.filter(each => each.content !== 'file' && isWithin(source, each.source))
  const inner = mounts.flatMap(outer =>
    inside(outer).flatMap((folder): readonly MountModel[] => {
      const { source = '', target: top = '' } = outer
      const target = posix.join(top, withSlashes(relative(source, folder.source)))
      const isHidden = mounts.some(
        ({ target: other = '' }) => !isWithin(other, top) && isWithin(top, other) && isWithin(other, target),
      )
      return isHidden ? [] : [{ type: 'volume', source: folder.volume, target, read_only: true, volume: NO_COPY }]
    }),
  )
  const outer = mounts.map(mount => {
    const without = inside(mount).map(({ source }) => source)
    return mount.relative && without.length > 0 ? { ...mount, relative: { ...mount.relative, without } } : mount
  })
  return [...outer, ...inner]
}

function isOfPreview({ deploy }: ServiceModel): boolean {
  return previewIdOf(deploy?.labels) !== undefined
}

function withSlashes(path: string): string {
  return path.replaceAll(sep, '/')
}
