/** Tells the relative mounts that services write from those that are sent as read-only copies. */
import { readdirSync, statSync } from 'node:fs'
import { basename } from 'node:path'
import { isAboutServices, readConstraint, type Constraint } from '../../api/swarm/parse-constraint.ts'
import type { MountModel, ServiceModel } from '../model-service.ts'
import type { StackModel } from '../model.ts'
import { isWithin } from './local-tree.ts'
import { constraintsOf, isGlobal } from './ties.ts'

const DATA_FILE = /\.(db|sqlite3?|log|rdb|aof|pid|sock)$|^(acme|db|data|database)\.json$/i
const DATA_FOLDER = /(^|[-_.])((pg)?data|db|databases?|storage|uploads?|media|logs?|backups?|cache|state|letsencrypt)$/i
const DATABASE_FOLDER = /(^|[-_.])(postgres(ql)?|mysql|mariadb|mongo(db)?|redis)$/i
/**
 * Names of configuration files and scripts, which should exist in the project: a missing one is not taken for a folder.
 * Compose would create one in its place.
 */
const CONFIG_FILE = /\.(conf|cnf|cfg|ini|ya?ml|toml|xml|env|sh|sql|pem|key|crt)$|file$/
/** Names of folders that look like those of files. */
const FOLDER_NAME = /(^|\/)(\.?acme\.sh|seafile|profile|file)\/*$/

/** By a service's name in the file: the targets at which its deployed version mounts a read-only copy. */
export type DeployedCopies = ReadonlyMap<string, readonly string[]>

/**
 * Whether a service may write to a relative mount. A folder without `:ro` is writable. A single file is writable only
 * with `:rw`, or if it is empty or named like data; others become configs and secrets, which any node can mount.
 * @param copies the result of `foldersKeptAsCopies()`
 */
export function isWritten(mount: MountModel, copies: ReadonlySet<string>): boolean {
  const { source = '', target = '', relative, read_only: isReadOnly } = mount
  if (relative === undefined || isReadOnly === true) return false
  const kind = kindOf(source)
  if (kind === 'missing') return !CONFIG_FILE.test(target) || isMeantAsFolder(mount)
  if (relative.asksToWrite || kind === 'other') return true
  if (kind === 'folder') return !copies.has(source)
  return isDataFile(source) || isDataFile(target) || (statSync(source).size === 0 && !CONFIG_FILE.test(target))
}

/** Whether a missing source is a folder although its mount has a name like a file's. */
export function isMeantAsFolder({ target = '', relative }: MountModel): boolean {
  return FOLDER_NAME.test(target) || relative?.path.endsWith('/') === true
}

/**
 * The sources that are sent read-only although they lack `:ro`: those that are deployed so, since a volume would
 * replace and move their tasks, and those whose tasks are on several nodes, which cannot share a volume.
 */
export function foldersKeptAsCopies(model: StackModel, deployed?: DeployedCopies): ReadonlySet<string> {
  const sources = Object.entries(model.services).flatMap(([name, service]) =>
    (service.volumes ?? []).flatMap(({ source = '', target = '', relative, read_only: isReadOnly }) => {
      if (relative === undefined || isReadOnly === true) return []
      const isDeployed = deployed?.get(name)?.includes(target) === true
      const isSpread = isGlobal(service) || (needsSeveralNodes(model, source) && !isNamedLikeData(source))
      return isDeployed || (isSpread && hasFiles(source)) ? source : []
    }),
  )
  return new Set(sources)
}

/** Whether the file keeps the tasks that mount a folder from running on one node. */
export function needsSeveralNodes({ services }: StackModel, source: string): boolean {
  const users = Object.values(services).filter(({ volumes = [] }) =>
    volumes.some(mount => mount.relative !== undefined && isWithin(source, mount.source ?? '')),
  )
  const constraints = users.flatMap(constraintsOf).flatMap(text => readConstraint(text) ?? [])
  return users.some(hasReplicasApart) || constraints.some(one => constraints.some(other => contradicts(one, other)))
}

function hasReplicasApart({ deploy, scale, ports = [] }: ServiceModel): boolean {
  const hasHostPort = ports.some(({ mode, published }) => mode === 'host' && Number(published) > 0)
  return (deploy?.replicas ?? scale ?? 1) > (hasHostPort ? 1 : deploy?.placement?.max_replicas_per_node || Infinity)
}

function contradicts(one: Constraint, other: Constraint): boolean {
  if (one.key !== other.key || one.operator !== '==' || isAboutServices(one)) return false
  const isSameValue = one.values.join().toLowerCase() === other.values.join().toLowerCase()
  return other.operator === (isSameValue ? '!=' : '==')
}

export function isDataFile(path: string): boolean {
  return DATA_FILE.test(basename(path))
}

/** A guess, which only ever keeps files from being replaced or made read-only. */
export function isNamedLikeData(path: string): boolean {
  return isDataFile(path) || [DATA_FOLDER, DATABASE_FOLDER].some(pattern => pattern.test(basename(path)))
}

export function kindOf(source: string): 'missing' | 'folder' | 'file' | 'other' {
  try {
    const stats = statSync(source, { throwIfNoEntry: false })
    if (stats === undefined) return 'missing'
    return stats.isDirectory() ? 'folder' : stats.isFile() ? 'file' : 'other'
  } catch {
    return 'other'
  }
}

export function hasFiles(folder: string): boolean {
  try {
    return readdirSync(folder).some(name => !isPlaceholder(name))
  } catch {
    // A database's folder is often unreadable to the user. Assume that it has files; the copy reports the error.
    return true
  }
}

/** git keeps an empty folder only with such a file in it. A database would refuse a folder that has one. */
export function isPlaceholder(name: string): boolean {
  return /^\.(gitkeep|gitignore|keep|DS_Store)$/.test(name)
}
