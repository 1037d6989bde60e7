/** Lists the files of a project's writable folder whose changes `shoal up` sends. */
import { createReadStream, existsSync, lstatSync, readdirSync, readlinkSync, realpathSync, type Stats } from 'node:fs'
import { hostname } from 'node:os'
import { basename, dirname, join, posix } from 'node:path'
import { FOLDER, LINK, parentOf, type SentFile } from '../../api/engine/sent-files.ts'
import { messageOf } from '../../base/errors.ts'
import { groupBy } from '../../base/group-by.ts'
import type { DataFolder } from '../../compose/project/data-folders.ts'
import { TREE_BYTES_MAX, TREE_ENTRIES_MAX } from '../../compose/project/local-tree.ts'
import { isNamedLikeData, isPlaceholder } from '../../compose/project/written-mounts.ts'
import { runProgram } from '../../system/run-program.ts'
import { sha256Hex, sha256OfStream } from '../../system/sha256.ts'
import type { CliContext } from '../cli-context.ts'
import { linuxMode, withSlashes } from '../local-files.ts'

const ORIGIN_LENGTH = 12
const IGNORED = 'ignored '
const BUILD_FOLDER = /^[._]?(dist|build|target)$/
const WEB_FILE = /(^|\/)index\.html$|\.css$|(?<!config|settings|env|secrets|local)\.m?js$/
/** Signs of an installation that keeps its users' files among its own, as WordPress does. */
const SERVER_FILE = /(^|\/)uploads?\/|\.php$/

export interface LocalFolder {
  /** Identifies this folder on this computer. */
  readonly origin: string
  /** By path; parents first. */
  readonly files: ReadonlyMap<string, SentFile>
  /** The outermost paths that have only files which git ignores. With a reason, their files are not listed. */
  readonly ignored: ReadonlyMap<string, string | undefined>
  /** Whether a path may exist, but is not listed. */
  readonly isLeftOut: (path: string) => boolean
  /** The sent paths whose place a new build takes. */
  readonly rebuilt?: ReadonlySet<string>
  /** The sent paths that `--send` may delete, although they came from elsewhere. */
  readonly forced?: ReadonlySet<string>
  /** Why only the root is listed. */
  readonly problem?: string
}

export interface ListOptions extends Pick<CliContext, 'environment' | 'signal'> {
  /** The folder is a followed stack's checkout: git tracks all its files, and its owner is nobody's choice. */
  readonly isCommit: boolean
}

/** What git says of a path. An untracked one is not ignored. */
type GitStatus = (path: string) => 'tracked' | 'untracked' | 'ignored'

/** What counts against the limits of a folder. */
type Used = Readonly<Record<'entries' | 'bytes', number>>
const NOTHING_USED: Used = { entries: 0, bytes: 0 }

interface Walked {
  readonly found: ReadonlyMap<string, Stats>
  /** The paths that were left for later. */
  readonly deferred: readonly string[]
  /** The paths that are never sent. */
  readonly skipped: readonly string[]
  readonly used: Used
}

export async function listFolder(folder: DataFolder, options: ListOptions): Promise<LocalFolder> {
  const source = existsSync(folder.source) ? realpathSync.native(folder.source) : undefined
  const origin = sha256Hex(`${hostname()} ${source}`).slice(0, ORIGIN_LENGTH)
  // Outside Linux, Compose runs containers in a virtual machine, where they may write whoever owns the folder.
  const hasOwner = process.platform === 'linux' && folder.content !== 'file' && !folder.isOfPreview && !options.isCommit
  const root = source !== undefined && hasOwner ? [entryOf('', FOLDER, lstatSync(source), origin)] : []
  const files = new Map(root.map(file => [file.Path, file]))
  const bare = { origin, files, ignored: new Map(), isLeftOut: () => false }
  if (source === undefined || folder.content === 'none') return bare
  try {
    return await listFiles(folder, bare, await readGitStatus(folder, source, options), options.signal)
  } catch (error) {
    options.signal.throwIfAborted()
    return { ...bare, problem: messageOf(error) }
  }
}

export function hasFiles({ files }: LocalFolder): boolean {
  return files.size > Number(files.has(''))
}

/** The `Origin` of the files that git ignores. */
export function ignoredOrigin({ origin }: Pick<LocalFolder, 'origin'>): string {
  return IGNORED + origin
}

/** Whether the files of an ignored folder are build output. A guess, so it says no at any sign of data. */
export function isBuild(name: string, files: readonly string[]): boolean {
  if (isNamedLikeData(name) || files.some(path => SERVER_FILE.test(path))) return false
  return BUILD_FOLDER.test(posix.basename(name)) || files.some(path => WEB_FILE.test(path))
}

export function isIgnored({ Origin }: Pick<SentFile, 'Origin'>): boolean {
  return Origin?.startsWith(IGNORED) === true
}

/** The file on this computer for a path of the volume. */
export function localPathOf({ source, content }: DataFolder, path: string): string {
  return content === 'file' ? realpathSync.native(source) : join(source, path)
}

/** Ignored files come last, so that a large or unreadable part of them does not stop the others. */
async function listFiles(
  folder: DataFolder,
  bare: LocalFolder,
  statusOf: GitStatus,
  signal: AbortSignal,
): Promise<LocalFolder> {
  const { origin } = bare
  const files = new Map(bare.files)
  const add = async ({ found }: Walked): Promise<void> => {
    const entries: SentFile[] = []
    for (const [path, stats] of found) {
      signal.throwIfAborted()
      const Origin = { tracked: undefined, untracked: origin, ignored: ignoredOrigin(bare) }[statusOf(path)]
      entries.push(entryOf(path, await contentOf(localPathOf(folder, path), stats), stats, Origin))
    }
    for (const entry of entries) files.set(entry.Path, entry)
  }
  const isDeferred = (path: string): boolean =>
    folder.isOfPreview ? statusOf(path) !== 'tracked' : statusOf(path) === 'ignored'
  const first = walk(folder, [folder.content === 'file' ? basename(folder.source) : ''], isDeferred, NOTHING_USED)
  await add(first)
  let { used } = first
  const ignored = new Map<string, string | undefined>()
  const unlisted = new Set(first.skipped)
  const topOf = folder.content === 'file' ? (path: string) => path : outermostWithout(first.found)
  for (const [top, paths] of groupBy(first.deferred, topOf))
    try {
      const next = walk(folder, paths, () => false, used)
      const isFolder = next.found.get(top)?.isDirectory() ?? true
      if (folder.isOfPreview && !(isFolder && isBuild(top || basename(folder.source), [...next.found.keys()])))
        throw new Error('a preview gets only the files that git tracks, and build output')
      await add(next)
      used = next.used
      for (const path of next.skipped) unlisted.add(path)
      ignored.set(top, undefined)
    } catch (error) {
      signal.throwIfAborted()
      for (const path of paths) unlisted.add(path)
      ignored.set(top, messageOf(error))
    }
  const isUnlisted = (path: string): boolean => unlisted.has(path) || (path !== '' && isUnlisted(parentOf(path)))
  return { origin, files, ignored, isLeftOut: path => isUnlisted(path) && mayExist(localPathOf(folder, path)) }
}

/** Maps a path to the outermost folder above it that has none of `files`, or else to itself. */
function outermostWithout(files: ReadonlyMap<string, Stats>): (path: string) => string {
  const occupied = new Set<string>()
  for (const [path, stats] of files)
    for (let inner = path; !stats.isDirectory() && inner !== ''; inner = parentOf(inner)) occupied.add(parentOf(inner))
  const topOf = (path: string): string => (path === '' || occupied.has(parentOf(path)) ? path : topOf(parentOf(path)))
  return topOf
}

function walk(folder: DataFolder, tops: readonly string[], isDeferred: (path: string) => boolean, used: Used): Walked {
  const [found, deferred, skipped] = [new Map<string, Stats>(), [] as string[], [] as string[]]
  let { entries, bytes } = used
  const visitEntries = (path: string): void => {
    for (const name of readdirSync(join(folder.source, path)).sort()) visit(posix.join(path, name))
  }
  const visit = (path: string): void => {
    const name = posix.basename(path)
    if (name === '.git' || isPlaceholder(name)) return void skipped.push(path)
    if (isDeferred(path)) return void deferred.push(path)
    if (path === '') return visitEntries(path)
    const stats = lstatSync(localPathOf(folder, path))
    if (!(stats.isFile() || stats.isDirectory() || stats.isSymbolicLink())) return void skipped.push(path)
    if (++entries > TREE_ENTRIES_MAX) throw new Error(`it has more than ${TREE_ENTRIES_MAX} files and folders`)
    if ((bytes += stats.isFile() ? stats.size : 0) > TREE_BYTES_MAX)
      throw new Error(`it has more than ${TREE_BYTES_MAX / 2 ** 20} MiB`)
    found.set(path, stats)
    if (stats.isDirectory()) visitEntries(path)
  }
  for (const top of tops) visit(top)
  return { found, deferred, skipped, used: { entries, bytes } }
}

function mayExist(path: string): boolean {
  try {
    return lstatSync(path, { throwIfNoEntry: false }) !== undefined
  } catch {
    return true
  }
}

async function contentOf(path: string, stats: Stats): Promise<string> {
  if (stats.isDirectory()) return FOLDER
  return stats.isSymbolicLink() ? LINK + withSlashes(readlinkSync(path)) : sha256OfStream(createReadStream(path))
}

function entryOf(Path: string, Content: string, { mode, uid, gid }: Stats, Origin: string | undefined): SentFile {
  return { Path, Content, Mode: linuxMode(mode) & 0o7777, Uid: uid, Gid: gid, ...(Origin !== undefined && { Origin }) }
}

/** @throws if git fails in a checkout, since any file might then be an ignored one */
async function readGitStatus(folder: DataFolder, source: string, options: ListOptions): Promise<GitStatus> {
  if (options.isCommit) return () => 'tracked'
  const isRepository = existsSync(join(source, '.git'))
  if (!folder.isInGit && !isRepository) return () => 'untracked'
  // git runs above the folder, which may be unreadable, as a database's is.
  const [above, top] = isRepository ? [source, '.'] : [dirname(source), basename(source)]
  const argv = ['git', '--literal-pathspecs', 'ls-files', '-z', '-t', '--cached', '--others', '--exclude-standard']
  const { environment, signal } = options
  const { status, stdout, stderr } = await runProgram([...argv, '--', top], { folder: above, environment, signal })
  if (status !== 0) throw new Error(`git cannot tell which files it ignores (${stderr.split('\n')[0]})`)
  const listed = new Map<string, 'tracked' | 'untracked'>()
  const parents = new Map<string, 'tracked' | 'untracked'>()
  for (const line of stdout.split('\0').slice(0, -1)) {
    const [path, kind] = [posix.relative(top, line.slice(2)), line.startsWith('?') ? 'untracked' : 'tracked'] as const
    listed.set(path, kind)
    for (let inner = path; inner !== ''; inner = parentOf(inner))
      if (parents.get(parentOf(inner)) !== 'tracked') parents.set(parentOf(inner), kind)
  }
  // git lists a nested repository as one path, which stands for all its files.
  const inherited = (path: string): ReturnType<GitStatus> =>
    listed.get(path) ?? (path === '' ? 'ignored' : inherited(parentOf(path)))
  // git on macOS composes the accents in names.
  return path => parents.get(path) ?? parents.get(path.normalize()) ?? listed.get(path) ?? inherited(path.normalize())
}
