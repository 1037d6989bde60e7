import { readdirSync, statSync, type Stats } from 'node:fs'
import { basename, isAbsolute, posix } from 'node:path'
import type { MountModel, ServiceModel } from '../model-service.ts'
import { isWithin } from './local-tree.ts'

/**
 * The guessed purpose of a relative mount without `:ro`; 'source' means source code. A wrong guess loses no data,
 * because every outcome is visible: a read-only mount (writes fail), a volume (`up` lists it at each deployment), or an
 * error.
 */
export type Purpose = (typeof PURPOSES)[number]
export const PURPOSES = ['configuration', 'data', 'source', 'unknown'] as const
/** The purposes of mounts that are expected to be written to. */
export const DATA_PURPOSES: readonly Purpose[] = ['data', 'unknown']

const DATA_FILE = /\.(db|sqlite3?|log|rdb|aof|pid|sock)$|^(acme|db|data|database)\.json$/i
const DATA_NAME = /(^|[-_.])(data|db|database|storage|uploads?|media|logs?|backups?|cache|state|pgdata|letsencrypt)$/i
const DATA_TARGET = /^\/(var\/(lib|log|cache|spool)|data|bitnami)(\/|$)/
/** Folders below /etc that well-known programs write to. */
const WRITTEN_TARGET = /^\/etc\/(letsencrypt|pihole|gitlab|gitlab-runner|wireguard|openvpn)(\/|$)/
const CONFIG_TARGET = new RegExp(
  '^/(etc|usr/local/etc|usr/share/(nginx|caddy)|usr/local/apache2/(conf|htdocs)|docker-entrypoint[^/]*)(/|$)|' +
    '/(conf\\.d|provisioning|dashboards|pipeline|initdb\\.d)(/|$)',
)
const MANIFEST = /^(package\.json|go\.mod|Cargo\.toml|Gemfile|composer\.json|pom\.xml|pyproject\.toml)$/
const SOURCE_FILE = /\.(py|rb|go|rs|php|java|cs|[jt]sx?|vue)$/
/**
 * Names of configuration files and scripts, which should exist in the project: a missing one is not taken for data.
 * Compose would create a folder in its place.
 */
const CONFIG_FILE = /\.(conf|cnf|cfg|ini|ya?ml|toml|xml|env|sh|sql|pem|key|crt)$|file$/
const SCRIPTS_TARGET = /^\/docker-entrypoint/

/** @throws the errors of the file system, except for a missing source */
export function purposeOf(mount: MountModel, service: ServiceModel): Purpose {
  const { source = '', target = '' } = mount
  const stats = statSync(source, { throwIfNoEntry: false })
  if (stats === undefined) return CONFIG_FILE.test(target) || SCRIPTS_TARGET.test(target) ? 'configuration' : 'data'
  const purpose = stats.isDirectory() ? purposeOfFolder(source, target, service) : purposeOfFile(source, target, stats)
  return purpose === 'configuration' && mount.relative?.asksToWrite === true ? 'unknown' : purpose
}

function purposeOfFile(source: string, target: string, stats: Stats): Purpose {
  if (!stats.isFile() || isDataFile(source) || isDataFile(target)) return 'data'
  // An empty file is usually made for a container to fill.
  return stats.size === 0 && !CONFIG_FILE.test(target) ? 'unknown' : 'configuration'
}

function purposeOfFolder(source: string, target: string, service: ServiceModel): Purpose {
  if (SCRIPTS_TARGET.test(target)) return 'configuration'
  const isWritten = WRITTEN_TARGET.test(target) || DATA_NAME.test(posix.basename(target))
  const isRead = !isWritten && CONFIG_TARGET.test(target)
  // git keeps an empty folder only with a hidden file in it.
  const content = readdirSync(source).filter(name => !name.startsWith('.'))
  if (content.length === 0) return isRead ? 'unknown' : 'data'
  const context = contextOf(service)
  if (context !== undefined && isWithin(source, context) && !isRead) return 'source'
  if (isRead || (!isWritten && content.every(name => name.endsWith('.sh')))) return 'configuration'
  if (isWritten || DATA_TARGET.test(target) || DATA_NAME.test(basename(source))) return 'data'
  const isCode = content.some(name => MANIFEST.test(name) || SOURCE_FILE.test(name))
  return isCode || isBuiltFrom(source, service) ? 'source' : 'unknown'
}

export function isDataFile(path: string): boolean {
  return DATA_FILE.test(basename(path))
}

/** Whether the service's Dockerfile can copy the folder. */
export function isBuiltFrom(source: string, service: ServiceModel): boolean {
  const context = contextOf(service)
  return context !== undefined && (isWithin(context, source) || isWithin(source, context))
}

function contextOf({ build }: ServiceModel): string | undefined {
  return isAbsolute(build?.context ?? '') ? build?.context : undefined
}
