import { readdirSync, statSync } from 'node:fs'
import { basename, isAbsolute, posix } from 'node:path'
import type { MountModel, ServiceModel } from '../model-service.ts'
import { isWithin } from './local-tree.ts'

/**
 * What a relative mount without `:ro` is for. It is a guess, and a wrong one loses nothing: it chooses between a
 * read-only mount, on which writes fail, and the remedy in a refusal.
 */
export type Purpose = 'configuration' | 'data' | 'source' | 'unknown'

const DATA_FILE = /\.(db|sqlite3?|log|rdb|aof|pid|sock)$|^(acme|db|data|database)\.json$/i
const DATA_NAME = /(^|[-_.])(data|db|database|storage|uploads?|media|logs?|backups?|cache|state|pgdata|letsencrypt)$/i
const DATA_TARGET = /^\/(var\/(lib|log|cache|spool)|data|bitnami)(\/|$)/
/** Programs that write below /etc. */
const WRITTEN_TARGET = /^\/etc\/(letsencrypt|pihole|gitlab|gitlab-runner|wireguard|openvpn)(\/|$)/
const READ_TARGET = new RegExp(
  '^/(etc|usr/local/etc|usr/share/(nginx|caddy)|usr/local/apache2/(conf|htdocs)|docker-entrypoint[^/]*)(/|$)|' +
    '/(conf\\.d|provisioning|dashboards|pipeline|initdb\\.d)(/|$)',
)
const SOURCE_MARK =
  /^(package\.json|go\.mod|Cargo\.toml|Gemfile|composer\.json|pom\.xml|requirements\.txt|pyproject\.toml)$|\.(py|rb|go|rs|php|java|cs|[jt]sx?|vue)$/

/** @throws the errors of the file system, except for a missing source */
export function purposeOf({ source = '', target = '', relative }: MountModel, { build }: ServiceModel): Purpose {
  const stats = statSync(source, { throwIfNoEntry: false })
  const names = [basename(source), posix.basename(target)]
  const asksToWrite = relative?.asksToWrite === true
  if (stats !== undefined && !stats.isDirectory()) {
    if (!stats.isFile() || names.some(name => DATA_FILE.test(name))) return 'data'
    return asksToWrite || stats.size === 0 ? 'unknown' : 'configuration'
  }
  // Compose makes missing folders, and git keeps empty ones only with a hidden file in them.
  const content = stats === undefined ? [] : readdirSync(source).filter(name => !name.startsWith('.'))
  const isWritten = WRITTEN_TARGET.test(target) || DATA_NAME.test(posix.basename(target))
  const isRead = !isWritten && READ_TARGET.test(target)
  if (content.length === 0) return stats !== undefined && isRead ? 'unknown' : 'data'
  const context = build === undefined || !isAbsolute(build.context ?? '') ? undefined : build.context
  if (context !== undefined && isWithin(source, context)) return 'source'
  if (isRead) return asksToWrite ? 'unknown' : 'configuration'
  if (isWritten || DATA_TARGET.test(target) || DATA_NAME.test(basename(source))) return 'data'
  const isCode = content.some(name => SOURCE_MARK.test(name))
  return isCode || (context !== undefined && isWithin(context, source)) ? 'source' : 'unknown'
}

/** What to write in place of a writable relative mount. */
export function remedyFor(purpose: Purpose, mount: MountModel, service: ServiceModel, volume: string): string {
  const { target = '', source = '' } = mount
  const readOnly = `"${mount.relative?.path ?? source}:${target}:ro"`
  const stats = statSync(source, { throwIfNoEntry: false })
  const isFile = stats === undefined ? DATA_FILE.test(basename(source)) : !stats.isDirectory()
  const named =
    `a named volume${isFile ? ' for a folder that has the file' : ''}, which starts empty: ` +
    `"${volume}:${isFile ? posix.dirname(target).replace(/^\/$/, '/data') : target}", ` +
    `and "${volume}:" under the top-level "volumes"`
  if (purpose === 'data') return `It looks like data, so use ${named}`
  if (purpose !== 'source') return `If the service only reads it, write ${readOnly}; otherwise use ${named}`
  const override = 'keep the line in compose.override.yaml, which `shoal up -f compose.yaml` leaves out'
  return service.build === undefined
    ? `It looks like source code: write ${readOnly}, or COPY it in a Dockerfile, add "build:", and ${override}`
    : `It looks like source code for development: remove it, or ${override}. The Dockerfile must COPY the code`
}
