import { chmod, lstat, mkdir, writeFile } from 'node:fs/promises'
import { basename, join } from 'node:path'
import type { ShoalError } from '../../../src/base/errors.ts'
import { entriesIn } from '../../engine/files/file-name.ts'
import { resolveInRoot } from '../../engine/runtime/path-in-root.ts'
import type { CopyInstruction } from '../../dockerfile/instruction.ts'
import type { KnownFiles } from '../../../src/api/engine/build-request.ts'
import { copyFailed } from './copy-failed.ts'
import { copyFilter, TAKES_ALL, type CopyFilter } from './copy-filter.ts'
import { checkRemote, fetchRemote, type RemoteOptions } from './copy-remote.ts'
import type { ContentChecksum } from './layer-checksums.ts'
import { isPattern, pathPattern } from './path-pattern.ts'
import { treeChecksum } from './tree-checksum.ts'

/** One file or directory to copy. `path` is on this host, links resolved. */
export interface CopySource {
  readonly path: string
  /** Its name inside the destination directory. */
  readonly name: string
  readonly isDirectory: boolean
  /** Whether to unpack an archive. */
  readonly unpacks: boolean
  readonly checksum: string
  readonly filter: CopyFilter
}

export interface SourcesOptions {
  readonly instruction: CopyInstruction
  /** Source paths after variable expansion. */
  readonly sources: readonly string[]
  /** The instruction's here-documents, expanded. */
  readonly documents: readonly { readonly name: string; readonly content: string }[]
  /** Directory that source paths are relative to: the context, a stage or an image. */
  readonly root: string
  /** Directory for downloads and here-documents. */
  readonly scratch: string
  /** As BuildKit: ".." ends at the root, and wildcards may match nothing. */
  readonly isBuildkit?: boolean
  /** Owners are part of the checksum, because the copies keep them. */
  readonly keepsOwners?: boolean
  readonly remote: RemoteOptions
  /** What is known of the files in `root`. */
  readonly index?: KnownFiles | undefined
  /** Computes checksums of large files. */
  readonly checksumOf?: ContentChecksum | undefined
}

/** Resolves the sources of a COPY or ADD. @throws ShoalError in Docker's words */
export async function findSources(options: SourcesOptions): Promise<readonly CopySource[]> {
  const { instruction } = options
  const found: CopySource[] = []
  checkRemote(instruction, options.sources)
  for (const [index, source] of options.sources.entries()) {
    const folder = join(options.scratch, `source-${index}`)
    const remote = await fetchRemote(source, folder, instruction, options.remote)
    if (remote !== undefined) found.push(await sourceOf(remote.path, remote.name, remote))
    else if (instruction.parents) found.push(...(await withParents(source, options)))
    else found.push(...(await fromTree(source, options)))
  }
  for (const [index, document] of options.documents.entries()) {
    const directory = join(options.scratch, `document-${index}`)
    await mkdir(directory)
    await writeFile(join(directory, document.name), document.content)
    await chmod(join(directory, document.name), 0o644)
    found.push(await sourceOf(join(directory, document.name), document.name, { unpacks: false, filter: TAKES_ALL }))
  }
  if (found.length === 0 && options.isBuildkit !== true) throw copyFailed(instruction, 'no source files were specified')
  return found
}

/** Checksum of all sources for the cache key and the history: "file:…", "dir:…" or "multi:…". */
export async function checksumOfAll(
  sources: readonly CopySource[],
  combine: (texts: readonly string[]) => string,
): Promise<string> {
  const texts = sources.map(source => `${source.isDirectory ? 'dir' : 'file'}:${source.checksum}`)
  return await Promise.resolve(texts.length === 1 ? (texts[0] ?? '') : `multi:${combine(texts)}`)
}

async function fromTree(source: string, options: SourcesOptions): Promise<readonly CopySource[]> {
  const { instruction, root, keepsOwners = false, index, checksumOf } = options
  const path = pathInside(source, options)
  const filter = copyFilter(instruction.exclude)
  const unpacks = instruction.unpack ?? instruction.kind === 'add'
  if (!isPattern(path)) {
    const resolved = await resolveInRoot(root, path)
    if ((await lstat(resolved).catch(() => undefined)) === undefined) throw notFound(instruction, source)
    return [
      await sourceOf(resolved, basename(path) || basename(resolved), {
        unpacks,
        filter,
        keepsOwners,
        index,
        checksumOf,
      }),
    ]
  }
  const found: CopySource[] = []
  for await (const match of matching(root, '', patternOf(path, instruction))) {
    const resolved = await resolveInRoot(root, match)
    const isLeftOut = !filter.takes(basename(match)) && !(await lstat(resolved)).isDirectory()
    if (!isLeftOut)
      found.push(await sourceOf(resolved, basename(match), { unpacks, filter, keepsOwners, index, checksumOf }))
  }
  return found
}

/**
 * COPY --parents: the source is the root, or the directory before "/./", of which only what the path names is copied.
 * The directories above that come with it.
 */
async function withParents(source: string, options: SourcesOptions): Promise<readonly CopySource[]> {
  const { instruction, root, keepsOwners = false, index, checksumOf } = options
  const [, above = '', written = source] = /^(.*?)\/\.\/(.*)$/s.exec(source) ?? []
  const folder = pathInside(above, options)
  const path = pathInside(written, options)
  const filter = copyFilter(instruction.exclude, path === '' ? undefined : path)
  if (!isPattern(folder) && !isPattern(path)) {
    const named = await resolveInRoot(root, `${folder}/${path}`)
    if ((await lstat(named).catch(() => undefined)) === undefined) throw notFound(instruction, source)
  }
  const found: CopySource[] = []
  const folders = isPattern(folder) ? matching(root, '', patternOf(folder, instruction)) : [folder]
  for await (const match of folders) {
    const resolved = await resolveInRoot(root, match)
    if ((await lstat(resolved).catch(() => undefined))?.isDirectory() === true)
      found.push(await sourceOf(resolved, '', { unpacks: false, filter, keepsOwners, index, checksumOf }))
  }
  return found
}

async function sourceOf(
  path: string,
  name: string,
  {
    unpacks,
    filter,
    keepsOwners = false,
    index,
    checksumOf,
  }: Pick<CopySource, 'unpacks' | 'filter'> & Pick<SourcesOptions, 'keepsOwners' | 'index' | 'checksumOf'>,
): Promise<CopySource> {
  const stat = await lstat(path)
  const isDirectory = stat.isDirectory()
  return {
    path,
    name,
    isDirectory,
    unpacks: unpacks && stat.isFile(),
    filter,
    checksum: await treeChecksum(path, isDirectory ? '' : name, each => !filter.takes(each), {
      isEntered: filter.enters,
      countsOwners: keepsOwners,
      index,
      checksumOf,
      isWhole: filter === TAKES_ALL,
    }),
  }
}

function patternOf(path: string, instruction: CopyInstruction): RegExp {
  const pattern = pathPattern(path)
  if (pattern === undefined) throw copyFailed(instruction, 'syntax error in pattern')
  return pattern
}

async function* matching(root: string, below: string, pattern: RegExp): AsyncIterable<string> {
  const entries = [...(await entriesIn(join(root, below)))].sort((a, b) => (a.name < b.name ? -1 : 1))
  for (const entry of entries) {
    const path = below === '' ? entry.name : `${below}/${entry.name}`
    if (pattern.test(path)) yield path
    else if (entry.isDirectory()) yield* matching(root, path, pattern)
  }
}

/** The path without "." and "..". @throws `copy-failed` when it leads out of a build context, unless BuildKit asks */
function pathInside(source: string, { instruction, isBuildkit }: SourcesOptions): string {
  const parts: string[] = []
  for (const part of source.split('/')) {
    if (part === '..') {
      if (parts.pop() === undefined && instruction.from === undefined && isBuildkit !== true)
        throw copyFailed(instruction, `forbidden path outside the build context: ${source} ()`)
    } else if (part !== '' && part !== '.') parts.push(part)
  }
  return parts.join('/')
}

function notFound(instruction: CopyInstruction, source: string): ShoalError {
  const where = instruction.from === undefined ? 'file not found in build context or excluded by .dockerignore: ' : ''
  return copyFailed(instruction, `${where}stat ${source}: file does not exist`)
}
