import { existsSync, lstatSync, readdirSync, realpathSync, statSync } from 'node:fs'
import { basename, join, posix, relative as pathFrom, sep } from 'node:path'
import { messageOf } from '../../base/errors.ts'
import type { MountModel, ServiceModel } from '../model-service.ts'
import type { StackModel } from '../model.ts'
import type { Reporter } from './reporter.ts'
import { isWithin, listTree, type LocalTree } from './local-tree.ts'
import { isBuiltFrom, isDataFile, purposeOf, type Purpose } from './mount-purpose.ts'
import { slug } from './names.ts'

const OVERRIDE_FILE = /\.override(\.ya?ml)$/
const PRODUCTION_NAMES = ['prod', 'production', 'deploy']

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
}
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
const NODE_PATH_HINT = 'or give an absolute path that the nodes have'

/** The sources of the relative mounts that services write to. @param purposes the purposes that count as writing */
export function writtenSources({ services }: StackModel, purposes: readonly Purpose[]): readonly WrittenSource[] {
  return Object.entries(services).flatMap(([name, service]) =>
    (service.volumes ?? []).flatMap(mount => {
      const { source = '', relative, read_only: isReadOnly } = mount
      const isWritten =
        relative !== undefined && isReadOnly !== true && purposes.includes(purposeOrData(mount, service))
      return isWritten ? [{ service: name, source, path: relative.path }] : []
    }),
  )
}

export function purposeOrData(mount: MountModel, service: ServiceModel): Purpose {
  try {
    return purposeOf(mount, service)
  } catch {
    // An unreadable source is probably a database's data.
    return 'data'
  }
}

/**
 * Decides what becomes of a mount, and reports why. A Shipment: its files are sent to the cluster. `keep`: it is
 * unchanged. `bind`: it stays a bind mount, pinned to this computer. Undefined: it is refused.
 */
export function decideMount(
  use: MountUse,
  rules: MountRules,
  reporter: Reporter,
): Shipment | 'keep' | 'bind' | undefined {
  if (use.mount.relative === undefined) return 'keep'
  if (rules.usesStackSemantics === true) return shipIfPossible(use, rules, reporter)
  const { mount } = use
  const shown = mount.relative?.path ?? ''
  try {
    const found = examine(use, rules)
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

/** Sends a read-only mount if possible. Other mounts stay unchanged, and the conversion warns about them. */
function shipIfPossible(use: MountUse, rules: MountRules, reporter: Reporter): Shipment | 'keep' {
  if (use.mount.read_only !== true) return 'keep'
  const shown = use.mount.relative?.path ?? ''
  try {
    const found = examine(use, rules)
    if (typeof found === 'string') reporter.warn([], `${shown} ${found}`)
    else for (const warning of warningsOf(use.mount, found.tree, rules)) reporter.warn([], `${shown} ${warning}`)
    return typeof found === 'string' ? 'keep' : found
  } catch (error) {
    if ((error as NodeJS.ErrnoException).syscall === undefined) throw error
    return 'keep'
  }
}

/** @returns the shipment, or a message that says why the source cannot be sent */
function examine(use: MountUse, rules: MountRules): Shipment | string {
  const { source = '', read_only: isReadOnly } = use.mount
  const purpose = isReadOnly === true ? 'configuration' : purposeOf(use.mount, use.service)
  if (purpose !== 'configuration')
    return `is writable, and what a node writes cannot come back to this computer. ${remedyFor(purpose, use)}`
  const written = rules.written.find(other => isWithin(other.source, source) || isWithin(source, other.source))
  if (written !== undefined)
    return (
      `would be a copy, which lacks what ${written.service} writes to ${written.path}: ` +
      `give both the same named volume for ${written.path}`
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
  const tree = listTree(real)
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

interface MountUse {
  readonly mount: MountModel
  readonly service: ServiceModel
  /** The stack file, as messages name it. */
  readonly file: string
  /** The folder of the first Compose file. */
  readonly folder: string
}

/** Advice for the error message: what the user should put in place of a writable relative mount. */
function remedyFor(purpose: Purpose, { mount, service, file, folder }: MountUse): string {
  const readOnly = `"${mount.relative?.path}:${mount.target}:ro"`
  const upCommand = (main: string): string => `\`shoal up -f ${main}\``
  if (OVERRIDE_FILE.test(file)) {
    const main = upCommand(withProduction(file, folder))
    if (purpose === 'source') return `It looks like source code for development: ${main} leaves this file out`
    const otherwise = remedyFor(purpose, { mount, service, file: '', folder })
    return `If this file is for development, ${main} leaves it out. ${otherwise}`
  }
  if (purpose === 'data') return `It looks like data, so use ${namedVolumeAdvice(mount)}`
  if (purpose !== 'source')
    return `If the service only reads it, write ${readOnly}; otherwise use ${namedVolumeAdvice(mount)}`
  if (!isBuiltFrom(mount.source ?? '', service))
    return `It looks like source code: write ${readOnly}, or COPY it in the service's Dockerfile and remove the line`
  return (
    'It looks like source code for development: let the Dockerfile COPY it, and remove the line or move it to ' +
    `${file.replace(/(\.ya?ml)?$/, '.override$1')}, which ${upCommand(file)} leaves out. ` +
    `To send it as it is, write ${readOnly}`
  )
}

/**
 * The `-f` arguments to suggest for deploying without an override file: the main file, plus a production file if there
 * is one, because the main file alone often lacks `image`.
 */
function withProduction(override: string, folder: string): string {
  const siblings = PRODUCTION_NAMES.map(name => override.replace(OVERRIDE_FILE, `.${name}$1`))
  const production = siblings.filter(file => existsSync(join(folder, basename(file)))).slice(0, 1)
  return [override.replace(OVERRIDE_FILE, '$1'), ...production].join(' -f ')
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
