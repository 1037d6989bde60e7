import { existsSync, lstatSync, readdirSync, realpathSync, statSync } from 'node:fs'
import { posix, relative as pathFrom, sep } from 'node:path'
import { messageOf } from '../../base/errors.ts'
import type { MountModel } from '../model-service.ts'
import type { StackModel } from '../model.ts'
import type { Reporter } from './reporter.ts'
import { isWithin, listTree, type LocalTree } from './local-tree.ts'
import { slug } from './names.ts'
import { isDataFile, isMeantAsFolder, isWritten, kindOf } from './written-mounts.ts'

export interface MountRules {
  /** The folder of the first Compose file. */
  readonly folder: string
  /** Only what lies in this folder is sent; a path without symbolic links. */
  readonly root: string
  /** This computer is the only node, so mounts that cannot be sent may stay bind mounts. */
  readonly mayBind: boolean
  /** As for `stack deploy`: only `:ro` mounts are sent to the cluster; the others stay paths on the nodes. */
  readonly usesStackSemantics?: boolean | undefined
  readonly written: readonly WrittenSource[]
  /** The folders that are sent although they lack `:ro`. */
  readonly copies: ReadonlySet<string>
}
/** The start of the image's name for a missing folder. */
export const MISSING_FOLDER = 'missing-folder'
/** A source that a service keeps data in. */
export interface WrittenSource {
  readonly service: string
  readonly source: string
  /** The path as written in the Compose file. */
  readonly path: string
}
/** A mounted file or folder that is sent to the cluster. */
export interface Shipment {
  /** The path relative to the project's folder, with slashes, so that it is the same on every computer. */
  readonly path: string
  /** The absolute path on this computer, without symbolic links. */
  readonly source: string
  readonly tree: LocalTree
}

const MISSING = 'does not exist'
/** A name with an extension, except that of folders such as `conf.d`, or one like `Caddyfile`. */
const FILE_NAME = /\.(?!d$)[a-z]\w*$|file$/i
const NODE_PATH_HINT = 'or give an absolute path that the nodes have'

/** The sources of the relative mounts without `:ro`. @param writes selects those that count as written */
export function writtenSources(
  { services }: StackModel,
  writes: (mount: MountModel) => boolean = () => true,
): readonly WrittenSource[] {
  return Object.entries(services).flatMap(([service, { volumes = [] }]) =>
    volumes.flatMap(mount => {
      const { source = '', relative, read_only: isReadOnly } = mount
      return relative !== undefined && isReadOnly !== true && writes(mount)
        ? { service, source, path: relative.path }
        : []
    }),
  )
}

/**
 * Decides what becomes of a mount, and reports why. A Shipment: its files are sent to the cluster. `keep`: it is
 * unchanged. `bind`: it stays a bind mount, pinned to this computer. Undefined: it is refused.
 */
export function decideMount(
  mount: MountModel,
  rules: MountRules,
  reporter: Reporter,
): Shipment | 'keep' | 'bind' | undefined {
  if (mount.relative === undefined) return 'keep'
  if (rules.usesStackSemantics === true) return shipIfPossible(mount, rules, reporter)
  const shown = mount.relative.path
  try {
    const found = examine(mount, rules)
    if (typeof found !== 'string') {
      for (const warning of warningsOf(mount, found.tree, rules)) reporter.warn([], `${shown} ${warning}`)
      return found
    }
    // A missing source stays an error: a bind mount would create an empty folder in place of the configuration file.
    if (rules.mayBind && !found.startsWith(MISSING)) {
      reporter.warn([], `${shown} stays a bind mount on this computer, the only node: rollbacks do not restore it`)
      return 'bind'
    }
    reporter.fault([], `${shown} ${found}`)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).syscall === undefined) throw error
    const remedy = 'make it readable, or use a named volume if it is data that a container wrote'
    if (rules.mayBind && mount.read_only !== true) return 'bind'
    reporter.fault([], `${shown} cannot be read (${messageOf(error)}): ${remedy}`)
  }
  return undefined
}

/**
 * An empty folder in place of a missing read-only source, as Compose creates one.
 * @returns undefined if the source exists, looks like a file, or must exist by `create_host_path`
 */
export function emptyShipment(mount: MountModel, rules: MountRules, reporter: Reporter): Shipment | undefined {
  const { source = '', target = '', relative, bind } = mount
  if (relative === undefined || rules.usesStackSemantics === true || bind?.create_host_path === false) return undefined
  const isFile = (FILE_NAME.test(target) || FILE_NAME.test(source)) && !isMeantAsFolder(mount)
  if (mount.read_only !== true || isFile) return undefined
  const isWrittenBy = (other: WrittenSource): boolean =>
    isWithin(other.source, source) || isWithin(source, other.source)
  if (kindOf(source) !== 'missing' || rules.written.some(isWrittenBy)) return undefined
  if (lstatSync(source, { throwIfNoEntry: false }) !== undefined) return undefined
  reporter.warn([], `${relative.path} ${MISSING}, so an empty folder is mounted, as under Compose`)
  const folder = { name: '', type: 'directory', size: 0, mtimeMs: 0, mode: 0o755, uid: 0, gid: 0 } as const
  return { path: MISSING_FOLDER, source, tree: { entries: [folder], skipped: [] } }
}

/** Sends a read-only mount if possible. Other mounts stay unchanged, and the conversion warns about them. */
function shipIfPossible(mount: MountModel, rules: MountRules, reporter: Reporter): Shipment | 'keep' {
  if (mount.read_only !== true) return 'keep'
  const shown = mount.relative?.path ?? ''
  try {
    const found = examine(mount, rules)
    if (typeof found === 'string') reporter.warn([], `${shown} ${found}`)
    else for (const warning of warningsOf(mount, found.tree, rules)) reporter.warn([], `${shown} ${warning}`)
    return typeof found === 'string' ? 'keep' : found
  } catch (error) {
    if ((error as NodeJS.ErrnoException).syscall === undefined) throw error
    return 'keep'
  }
}

/** @returns the shipment, or a message that says why the source cannot be sent */
function examine(mount: MountModel, rules: MountRules): Shipment | string {
  const { source = '', target, relative } = mount
  if (isWritten(mount, rules.copies))
    return (
      'is writable, and cannot become a volume for this service. ' +
      `If it only reads it, write "${relative?.path}:${target}:ro"; otherwise use ${namedVolumeAdvice(mount)}`
    )
  const without = relative?.without ?? []
  const written = rules.written
    .filter(other => !without.some(folder => isWithin(folder, other.source)))
    .find(other => isWithin(other.source, source) || isWithin(source, other.source))
  if (written !== undefined)
    return (
      `would be a copy, which lacks what ${written.service} writes to ${written.path}: ` +
      `give both the same named volume for ${written.path}, or mount that with :ro too`
    )
  if (!existsSync(source))
    return lstatSync(source, { throwIfNoEntry: false }) === undefined
      ? `${MISSING} (${source}): create it, or remove the mount`
      : 'is a symbolic link to nothing'
  const real = realpathSync.native(source)
  // An empty folder outside the project leaks nothing, so it may be sent, unless it can stay a bind mount.
  const isHarmless = !rules.mayBind && rules.usesStackSemantics !== true && isEmptyFolder(real)
  if (!isWithin(rules.root, real) && !isHarmless)
    return (
      `is outside the project (${real} is not in ${rules.root}), so it is not sent. Copy it into the project, ` +
      `name a file under "secrets" or "configs", ${NODE_PATH_HINT}`
    )
  const tree = listTree(
    real,
    without.map(folder => pathFrom(source, folder).replaceAll(sep, '/')),
  )
  if (typeof tree === 'string')
    return `is not sent: ${tree}. Mount only the part that is needed, COPY it in a Dockerfile, ${NODE_PATH_HINT}`
  if (tree.entries.length === 0)
    return `is a socket, a pipe or a device, which cannot be sent: remove it, ${NODE_PATH_HINT}`
  return { path: pathFrom(rules.folder, source).replaceAll(sep, '/'), source: real, tree }
}

function isEmptyFolder(path: string): boolean {
  return lstatSync(path).isDirectory() && readdirSync(path).length === 0
}

function warningsOf({ read_only: isReadOnly }: MountModel, tree: LocalTree, { root }: MountRules): readonly string[] {
  const escapingLinks = tree.entries.filter(({ name, target }) => {
    if (target === undefined) return false
    // An absolute link target counts only if it points into the project. Any other is taken as a path in the container.
    if (/^(\/|[a-z]:)/i.test(target)) return isWithin(root, target)
    return posix.join(posix.dirname(name), target).split('/')[0] === '..'
  })
  const firstAndCount = ([first, ...others]: readonly string[]): string =>
    others.length === 0 ? `${first}` : `${first} and ${others.length} more`
  return [
    ...(isReadOnly === true
      ? []
      : ['is sent as a read-only copy, so writes to it fail; add :ro to confirm that, or :rw for a volume']),
    ...(tree.skipped.length === 0
      ? []
      : [`is sent without its sockets, pipes and devices: ${firstAndCount(tree.skipped)}`]),
    ...(escapingLinks.length === 0
      ? []
      : [
          `has symbolic links that lead out of it, whose targets are not sent: ` +
            `${firstAndCount(escapingLinks.map(({ name }) => name))}`,
        ]),
  ]
}

/** Suggests a volume named after the source, so that services that share a folder get the same volume. */
function namedVolumeAdvice({ source = '', target = '', relative }: MountModel): string {
  const stats = statSync(source, { throwIfNoEntry: false })
  const name = slug(relative?.path ?? '') || 'data'
  const entry = `and "${name}:" under the top-level "volumes"`
  return (stats === undefined ? isDataFile(source) : !stats.isDirectory())
    ? `a named volume, which starts empty: "${name}:/data/${name}", ${entry}. ` +
        `Then let the program keep ${posix.basename(target)} there`
    : `a named volume, which starts empty: "${name}:${target}", ${entry}`
}
