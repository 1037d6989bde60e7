/** Writable relative mounts such as `./data`, which become volumes because the nodes lack the project's folder. */
import { readdirSync, realpathSync, statSync } from 'node:fs'
import { basename, relative, sep } from 'node:path'
import { previewIdOf } from '../../api/swarm/labels/preview.ts'
import { DATA_FOLDER_LABEL } from '../../api/swarm/stack.ts'
import type { Faults } from '../load/faults.ts'
import type { MountModel, ServiceModel } from '../model-service.ts'
import type { StackModel } from '../model.ts'
import { reporterAt } from './reporter.ts'
import { isWithin } from './local-tree.ts'
import { mapServices } from './map-services.ts'
import { DATA_PURPOSES } from './mount-purpose.ts'
import { nameForPath, VOLUME_NAME_MAX, volumeDefinition } from './names.ts'
import { purposeOrData } from './relative-mounts.ts'

/** git keeps an empty folder only with such a file in it. */
const PLACEHOLDER = /^\.(gitkeep|gitignore|keep|DS_Store)$/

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
}

interface ProjectLayout {
  /** The folder of the first Compose file. */
  readonly folder: string
  /** Only what lies in this folder is copied; a path without symbolic links. */
  readonly root: string
  /** The keys of the volumes that the deployed stack mounts. */
  readonly deployedVolumes?: ReadonlySet<string> | undefined
}

interface RelativeMount {
  readonly name: string
  readonly service: ServiceModel
  readonly mount: MountModel
  readonly at: number
  readonly source: string
}

/** Gives each outermost data folder a volume. All mounts of the folder, or of a part of it, mount that volume. */
export function withDataVolumes(
  model: StackModel,
  layout: ProjectLayout,
  faults: Faults,
): { readonly model: StackModel; readonly folders: readonly DataFolder[] } {
  // Skip global services, which would get a separate volume on each node.
  const uses = Object.entries(model.services)
    .filter(([, { deploy }]) => deploy?.mode?.startsWith('global') !== true)
    .flatMap(([name, service]) =>
      (service.volumes ?? []).flatMap((mount, at) =>
        mount.relative === undefined ? [] : { name, service, mount, at, source: mount.source ?? '' },
      ),
    )
  const written = uses.filter(use => isData(use, layout))
  const outermost = written.filter(
    use =>
      use === written.find(({ source }) => source === use.source) &&
      !written.some(({ source }) => source !== use.source && isWithin(source, use.source)),
  )
  const folders = outermost.map(use => {
    const folder = dataFolderOf(use, uses, layout)
    if (folder.content !== 'none' && !isWithin(layout.root, realpathSync.native(use.source)))
      reporterAt(model, faults, ['services', use.name, 'volumes', use.at]).fault(
        [],
        `${folder.path} is outside the project, so its files are not sent. Move it into the project, or use a named ` +
          'volume and copy them there with shoal volume cp',
      )
    return folder
  })
  const labels = { [DATA_FOLDER_LABEL]: 'true' }
  const volumes = folders.map(
    ({ volume }, at) => [volume, { ...volumeDefinition(model, outermost[at]?.service, volume), labels }] as const,
  )
  const converted = mapServices(model, (service, name) =>
    service.volumes === undefined || !uses.some(use => use.name === name)
      ? service
      : { ...service, volumes: service.volumes.map(mount => asVolume(mount, folders)) },
  )
  return { model: { ...converted, volumes: { ...model.volumes, ...Object.fromEntries(volumes) } }, folders }
}

function isData({ mount, service, source }: RelativeMount, { folder, deployedVolumes }: ProjectLayout): boolean {
  if (mount.read_only === true || isWithin(source, folder)) return false
  const build = service.build && { build: { context: folder, ...service.build } }
  // A mount that is already deployed as a volume stays one, even if its folder no longer looks like data.
  const isDeployed = deployedVolumes?.has(volumeKeyOf(mount, folder)) === true
  if (!isDeployed && !DATA_PURPOSES.includes(purposeOrData(mount, { ...service, ...build }))) return false
  const kind = kindOf(source)
  // A preview gets none of the project's data. A folder's volume can start empty, but a single file's cannot.
  return kind === 'file' ? !isOfPreview(service) : kind !== 'other'
}

function dataFolderOf(
  { mount, service, source }: RelativeMount,
  uses: readonly RelativeMount[],
  { folder }: ProjectLayout,
): DataFolder {
  const path = mount.relative?.path ?? ''
  const kind = kindOf(source)
  const isFilled = kind === 'folder' && !isOfPreview(service) && hasFiles(source)
  const inner = uses.filter(use => use.source !== source && isWithin(source, use.source))
  return {
    volume: volumeKeyOf(mount, folder),
    path,
    source,
    content: kind === 'file' ? 'file' : isFilled ? 'folder' : 'none',
    subpaths: [...new Set(inner.map(use => withSlashes(relative(source, use.source))))].sort(),
  }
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

function kindOf(source: string): 'missing' | 'folder' | 'file' | 'other' {
  try {
    const stats = statSync(source, { throwIfNoEntry: false })
    if (stats === undefined) return 'missing'
    return stats.isDirectory() ? 'folder' : stats.isFile() ? 'file' : 'other'
  } catch {
    return 'other'
  }
}

function hasFiles(folder: string): boolean {
  try {
    return readdirSync(folder).some(name => !PLACEHOLDER.test(name))
  } catch {
    // A database's folder is often unreadable to the user. Assume that it has files; the copy reports the error.
    return true
  }
}

function isOfPreview({ deploy }: ServiceModel): boolean {
  return previewIdOf(deploy?.labels) !== undefined
}

function withSlashes(path: string): string {
  return path.replaceAll(sep, '/')
}
