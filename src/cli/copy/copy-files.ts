/** Copies files between this computer and a container or volume. Containers and volumes have the same archive API. */
import type { IncomingMessage } from 'node:http'
import { lstat, stat } from 'node:fs/promises'
import local, { isAbsolute, join, posix, resolve, sep } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { ShoalError } from '../../base/errors.ts'
import { printError, type CliContext } from '../cli-context.ts'
import { badUsage } from '../command/parse.ts'
import { copyTarget, copyRefused, type PathKind } from './copy-target.ts'
import { packPath } from './pack-path.ts'
import { checkedLocalName, unpackPath } from './unpack-path.ts'
import { withSlashes, type PathRules } from '../local-files.ts'

export interface CopyOptions {
  /** Keep the files' user and group IDs, as `docker cp --archive` does. */
  readonly archive: boolean
  readonly 'follow-link': boolean
}
/** The content of the header X-Docker-Container-Path-Stat. */
interface PathStat {
  /** A Go file mode. */
  readonly mode: number
  readonly linkTarget: string
}
/** A path in a container or volume. */
export interface RemotePath {
  /** The archive route of the container or volume, such as /containers/web/archive. */
  readonly route: string
  readonly query?: Readonly<Record<string, string | undefined>>
  readonly path: string
}
const GO_MODE_DIR = 2 ** 31

/** Splits `NAME:PATH`, such as `web:/etc`. Undefined for a local path: /a:b, ./a:b, or C:\a on Windows. */
export function splitRemotePath(text: string): { readonly name: string; readonly path: string } | undefined {
  const at = text.indexOf(':')
  if (at <= 0 || text.startsWith('.') || isAbsolute(text)) return undefined
  return { name: text.slice(0, at), path: withSlashes(text.slice(at + 1)) }
}

export async function copyOut(
  context: CliContext,
  from: RemotePath,
  target: string,
  flags: CopyOptions,
): Promise<void> {
  if (target === '-' && context.stdout.isTTY === true)
    throw badUsage('refusing to write an archive to a terminal; redirect it with > FILE')
  const link = flags['follow-link'] ? await statRemote(context, from) : undefined
  const path = resolveLink(from.path, link)
  const archive = await context
    .api()
    .stream('GET', from.route, { query: { ...from.query, path }, signal: context.signal })
  if (target === '-') return pipeline(archive, context.stdout, { end: false })
  try {
    await refuseSpecialFile(target)
    // With --follow-link, the copy is named after the symlink, not after the file that it points to.
    const source = { name: nameOf(from.path, posix), kind: kindOf(statFrom(archive)) }
    const { folder, name } = await copyTarget(resolve(target) + slashOf(target), source, localKind, local)
    const warn = (text: string): void => printError(context, text)
    await unpackPath(archive, join(folder, checkedLocalName(name)), { keepsOwners: flags.archive, warn })
  } finally {
    archive.destroy()
  }
}

/**
 * Refuses a target that is a device, pipe or socket, or a symlink to one such as /dev/stdout, because the copy would
 * replace it.
 */
async function refuseSpecialFile(target: string): Promise<void> {
  const found = await stat(target).catch(() => undefined)
  if (found === undefined || found.isFile() || found.isDirectory()) return
  throw copyRefused(`${target} is neither a folder nor a regular file; for standard output, give - as the target`)
}

export async function copyIn(context: CliContext, source: string, to: RemotePath, flags: CopyOptions): Promise<void> {
  const api = context.api()
  const path = resolveLink(to.path, await statRemote(context, to))
  const remoteKind = async (at: string): Promise<PathKind> => kindOf(await statRemote(context, { ...to, path: at }))
  const put = (folder: string, body: unknown): Promise<unknown> =>
    api.json('PUT', to.route, {
      query: { ...to.query, path: folder, noOverwriteDirNonDir: true, copyUIDGID: flags.archive },
      body,
      signal: context.signal,
    })
  if (source === '-') {
    if ((await remoteKind(path)) !== 'folder')
      throw copyRefused(`${to.path} must be a folder: the archive is extracted into it`)
    await put(path, context.stdin)
    return
  }
  const isFollowed = flags['follow-link'] || slashOf(source) !== '' || nameOf(source, local) === '.'
  const kind = await localKind(source, isFollowed)
  if (kind === undefined) throw copyRefused(`no such file or folder: ${source}`)
  const { folder, name } = await copyTarget(path, { name: nameOf(source, local), kind }, remoteKind)
  await put(folder, packPath(resolve(source), { name, isFollowed }))
}

/** The last part of a path; `.` for the content of a folder. */
function nameOf(path: string, rules: PathRules): string {
  return /(^|\/)\.$/.test(withSlashes(path, rules)) ? '.' : rules.basename(path) || '.'
}

/** The trailing separator of a local path, which means that it must be a folder; empty if there is none. */
function slashOf(path: string): string {
  return withSlashes(path).endsWith('/') ? sep : ''
}

async function localKind(path: string, isFollowed = true): Promise<PathKind> {
  const found = await (isFollowed ? stat : lstat)(path).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT' || error.code === 'ENOTDIR') return undefined
    throw error
  })
  return found === undefined ? undefined : found.isDirectory() ? 'folder' : 'file'
}

function kindOf(found: PathStat | undefined): PathKind {
  return found === undefined ? undefined : found.mode >= GO_MODE_DIR ? 'folder' : 'file'
}

function resolveLink(path: string, found: PathStat | undefined): string {
  const target = found?.linkTarget ?? ''
  return target === '' ? path : posix.resolve('/', posix.dirname(path), target)
}

/** @returns undefined for a missing path */
async function statRemote(context: CliContext, { route, query, path }: RemotePath): Promise<PathStat | undefined> {
  try {
    return statFrom(await context.api().stream('HEAD', route, { query: { ...query, path } }))
  } catch (error) {
    if (error instanceof ShoalError && error.kind === 'not-found') return undefined
    throw error
  }
}

function statFrom({ headers }: IncomingMessage): PathStat {
  const header = String(headers['x-docker-container-path-stat'] ?? '')
  return JSON.parse(Buffer.from(header, 'base64').toString()) as PathStat
}
