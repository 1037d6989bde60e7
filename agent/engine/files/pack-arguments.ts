import type { IdMapping, IdRange } from '../../kernel/id-mapping.ts'
import type { KernelMounts } from '../../kernel/kernel.ts'
import type { ConfinedRoot, PinnedFile } from './confined-root.ts'
import { pathOf } from './file-name.ts'
import { isMountPointName, isOpaque, isWhiteout } from './overlay-changes.ts'
import type { PackOptions } from './pack-tree.ts'
import type { UnpackOptions } from './unpack-tar.ts'

export interface PackTreeOptions {
  readonly root: ConfinedRoot
  /** The name in the tar of the file or directory being packed; '' packs only the directory's contents. */
  readonly name: string
  readonly selection?: Selection
}

/** Arguments of agent/trees/pack.c. Undefined if a path is not UTF-8, which Node requires of process arguments. */
export function packArguments(
  start: PinnedFile,
  { root, name, selection = 'all' }: PackTreeOptions,
): readonly string[] | undefined {
  const { ids, mounts } = root.place
  const startPrefix = start.parts.length === 0 ? '' : `${start.parts.join('/')}/`
  const mountsBelow = mounts.filter(
    ([destination]) => destination.startsWith(startPrefix) && destination.length > startPrefix.length,
  )
  const mapping = ids ?? start.ids ?? mountsBelow.find(([, mount]) => mount.ids !== undefined)?.[1].ids
  const argv = [
    pathForHelper(start.path),
    name,
    selection,
    idMapText(mapping, 'uids'),
    idMapText(mapping, 'gids'),
    ...['', '', idMappedFlag(start.ids)],
    ...mountsBelow.flatMap(([destination, mount]) => [
      destination.slice(startPrefix.length),
      pathForHelper(mount.source),
      idMappedFlag(mount.ids),
    ]),
  ]
  return argv.every(text => typeof pathOf(text) === 'string') ? argv : undefined
}

/** Packs the entries of `source` as if they were in the empty directory `destination`. */
export interface Graft {
  /** Relative to the packed directory, without symlinks and without a slash at either end. */
  readonly destination: string
  readonly source: string
  /** The owner for all grafted entries; undefined keeps their own. */
  readonly owner: { readonly uid: number; readonly gid: number } | undefined
  /** The permissions for all grafted entries; undefined keeps their own. */
  readonly mode?: number | undefined
}

/** Whether both paths are UTF-8, which Node requires of process arguments. */
export function canGraft({ destination, source }: Graft): boolean {
  return [destination, source].every(path => typeof pathOf(path) === 'string')
}

/** Arguments of agent/trees/pack.c for packing one of the daemon's own directories, with a graft. */
export function graftArguments(start: string, { destination, source, owner, mode }: Graft): readonly string[] {
  const ids = owner === undefined ? 'g' : `g${owner.uid}:${owner.gid}`
  return [
    start,
    '',
    'all',
    '',
    '',
    ...['', '', '0'],
    destination,
    source,
    mode === undefined ? ids : `${ids}/${mode.toString(8)}`,
  ]
}

/**
 * `layer` is unpacked into an empty directory, in overlayfs's format. With `layer-in-place` the directory has the files
 * already. With `layer-of-files`, names that begin with .wh. are not whiteouts.
 */
export type LayerKind = 'layer' | 'layer-in-place' | 'layer-of-files'

/**
 * Where a layer's tar is saved. `parts` gets the tar without file contents, which the unpacked layer has. `whole` gets
 * the full tar instead if it cannot be rebuilt from those (agent/trees/parts.c).
 */
export interface KeptTar {
  readonly parts: string
  readonly whole: string
}

/** Arguments of agent/trees/unpack.c for a copy into a directory. Undefined if a mount's path is not UTF-8. */
export function unpackArguments(
  directory: PinnedFile,
  { root, noOverwriteDirNonDir, owner }: Omit<UnpackOptions, 'mounts'>,
  bytesMax?: number,
): readonly string[] | undefined {
  const { path, writable, ids, mounts } = root.place
  const base = pathOf(directory.parts.join('/'))
  const mapping = ids ?? mounts.find(([, mount]) => mount.ids !== undefined)?.[1].ids
  const argv = [
    pathForHelper(path),
    mountFlags({ writable, ids }),
    typeof base === 'string' ? base : `/${base.toString('hex')}`,
    noOverwriteDirNonDir ? 'files-of-same-kind' : 'files',
    owner === undefined ? '' : `${owner.uid}:${owner.gid}`,
    idMapText(mapping, 'uids'),
    idMapText(mapping, 'gids'),
    ...['', '', bytesMax === undefined ? '0' : `0,${bytesMax}`],
    ...mounts.flatMap(([destination, mount]) => [destination, pathForHelper(mount.source), mountFlags(mount)]),
  ]
  return argv.every(text => typeof pathOf(text) === 'string') ? argv : undefined
}

/** Arguments of agent/trees/unpack.c for a layer. */
export function layerArguments(
  kind: LayerKind,
  contents: string,
  kept: KeptTar | undefined,
  entriesMax: number,
): readonly string[] {
  return [contents, 'w', '', kind, '', '', '', kept?.parts ?? '', kept?.whole ?? '', String(entriesMax)]
}

/** Rewrites a pinned file's /proc/self path so that another process can open it. */
export function pathForHelper(path: string): string {
  return path.replace(/^\/proc\/self\//, `/proc/${process.pid}/`)
}

function idMappedFlag(ids: IdMapping | undefined): string {
  return ids === undefined ? '0' : '1'
}

function mountFlags({ writable, ids }: { readonly writable: boolean; readonly ids?: IdMapping | undefined }): string {
  return `${ids === undefined ? '' : 'm'}${writable ? 'w' : ''}`
}

function idMapText(mapping: IdMapping | undefined, kind: 'uids' | 'gids'): string {
  return (mapping?.[kind] ?? []).map(({ container, host, size }: IdRange) => `${container}:${host}:${size}`).join(',')
}

/** Files of a tree that a tar gets: all, or the changes in an overlay's upper directory in the format of a layer. */
export type Selection = 'all' | 'layer' | 'layer-without-mount-points'

/** Whiteouts and opaque directories of an overlay become the empty files that mark them in a layer's tar. */
export function layerSelection(
  selection: Selection,
  mounts: Pick<KernelMounts, 'attribute'>,
): Pick<PackOptions, 'decide' | 'extra'> {
  if (selection === 'all') return {}
  const withMountPoints = selection === 'layer'
  return {
    decide: file => {
      if (isWhiteout(file)) return { emptyFile: `.wh.${file.parts.at(-1) ?? ''}` }
      return withMountPoints || !isMountPointName(file) ? 'pack' : 'skip'
    },
    extra: directory => (isOpaque(directory, mounts) ? ['.wh..wh..opq'] : []),
  }
}
