/** Lists the files of a project's writable folder whose changes `shoal up` sends. */
import { createReadStream, existsSync, lstatSync, readdirSync, readlinkSync, realpathSync, type Stats } from 'node:fs'
import { hostname } from 'node:os'
import { basename, dirname, join, posix } from 'node:path'
import { FOLDER, LINK, parentOf, type SentFile } from '../../api/engine/sent-files.ts'
import { messageOf } from '../../base/errors.ts'
import type { DataFolder } from '../../compose/project/data-folders.ts'
import { TREE_BYTES_MAX, TREE_ENTRIES_MAX } from '../../compose/project/local-tree.ts'
import { isPlaceholder } from '../../compose/project/written-mounts.ts'
import { runProgram } from '../../system/run-program.ts'
import { sha256Hex, sha256OfStream } from '../../system/sha256.ts'
import type { CliContext } from '../cli-context.ts'
import { linuxMode, withSlashes } from '../local-files.ts'

const ORIGIN_LENGTH = 12

export interface LocalFolder {
  /** Identifies this folder on this computer. */
  readonly origin: string
  /** By path; parents first. */
  readonly files: ReadonlyMap<string, SentFile>
  /** Whether a path exists, but is left out. */
  readonly isIgnored: (path: string) => boolean
  /** Why only the root is listed. */
  readonly problem?: string
}

export interface ListOptions extends Pick<CliContext, 'environment' | 'signal'> {
  /** The folder is a followed stack's checkout: git tracks all its files, and its owner is nobody's choice. */
  readonly isCommit: boolean
}

/** What git says of a path. An untracked one is not ignored. */
type GitStatus = (path: string) => 'tracked' | 'untracked' | 'ignored'

export async function listFolder(folder: DataFolder, options: ListOptions): Promise<LocalFolder> {
  const source = existsSync(folder.source) ? realpathSync.native(folder.source) : undefined
  const origin = sha256Hex(`${hostname()} ${source}`).slice(0, ORIGIN_LENGTH)
  // Outside Linux, Compose runs containers in a virtual machine, where they may write whoever owns the folder.
  const hasOwner = process.platform === 'linux' && folder.content !== 'file' && !folder.isOfPreview && !options.isCommit
  const root = source !== undefined && hasOwner ? [entryOf('', FOLDER, lstatSync(source), origin)] : []
  const bare = { origin, files: new Map(root.map(file => [file.Path, file])), isIgnored: () => false }
  if (source === undefined || folder.content === 'none') return bare
  try {
    const statusOf = await readGitStatus(folder, source, options)
    const { found, ignored } = walk(folder, statusOf)
    const files = new Map(bare.files)
    for (const [path, stats] of found) {
      options.signal.throwIfAborted()
      const content = await contentOf(localPathOf(folder, path), stats)
      files.set(path, entryOf(path, content, stats, statusOf(path) === 'tracked' ? undefined : origin))
    }
    const isLeftOut = (path: string): boolean => ignored.has(path) || (path !== '' && isLeftOut(parentOf(path)))
    return { origin, files, isIgnored: path => isLeftOut(path) && mayExist(localPathOf(folder, path)) }
  } catch (error) {
    options.signal.throwIfAborted()
    return { ...bare, problem: messageOf(error) }
  }
}

/** The file on this computer for a path of the volume. */
export function localPathOf({ source, content }: DataFolder, path: string): string {
  return content === 'file' ? realpathSync.native(source) : join(source, path)
}

function walk(folder: DataFolder, statusOf: GitStatus) {
  const found = new Map<string, Stats>()
  const ignored = new Set<string>()
  const isLeftOut = (path: string): boolean =>
    folder.isOfPreview ? statusOf(path) !== 'tracked' : statusOf(path) === 'ignored'
  let bytes = 0
  const visit = (path: string): void => {
    const name = posix.basename(path)
    const stats = name === '.git' || isLeftOut(path) ? undefined : lstatSync(localPathOf(folder, path))
    if (
      stats === undefined ||
      isPlaceholder(name) ||
      !(stats.isFile() || stats.isDirectory() || stats.isSymbolicLink())
    )
      return void ignored.add(path)
    if (found.set(path, stats).size > TREE_ENTRIES_MAX)
      throw new Error(`it has more than ${TREE_ENTRIES_MAX} files and folders that git does not ignore`)
    if ((bytes += stats.isFile() ? stats.size : 0) > TREE_BYTES_MAX)
      throw new Error(`it has more than ${TREE_BYTES_MAX / 2 ** 20} MiB that git does not ignore`)
    if (stats.isDirectory()) for (const each of readdirSync(join(folder.source, path)).sort()) visit(`${path}/${each}`)
  }
  if (folder.content === 'file') visit(basename(folder.source))
  else if (statusOf('') === 'ignored') ignored.add('')
  else for (const name of readdirSync(folder.source).sort()) visit(name)
  return { found, ignored }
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
