import { posix } from 'node:path'
import { sha256Hex } from '../../../src/system/sha256.ts'
import { expandDocument, expandWord } from '../../dockerfile/expand-word.ts'
import type { CopyInstruction } from '../../dockerfile/instruction.ts'
import { shellOf, visibleVariables } from '../../dockerfile/metadata.ts'
import type { BuildSession } from '../build-session.ts'
import type { Operation, Scope } from '../interpreter/operation.ts'
import { copyFailed, sourceFailed, type Copy } from './copy-failed.ts'
import { copyFilter } from './copy-filter.ts'
import { hasNames } from './copy-owner.ts'
import { checkRemote, isRemote, remoteSource } from './copy-remote.ts'
import type { CopySource } from './copy-source.ts'
import { copyStep } from './copy-step.ts'
import { parseFileMode } from './file-mode.ts'
import { heredocSource, pathSource } from './local-sources.ts'
import { SourceTree } from './source-tree.ts'

/** COPY and ADD. @throws `copy-failed` for flags that are malformed or do not fit the sources */
export function copyOperation(written: CopyInstruction, scope: Scope): Operation {
  const { stage, dialect } = scope
  const copy = expanded(written, scope)
  const { kind, from, chown, chmod, exclude, parents } = copy
  const mode = chmod === undefined ? undefined : parseFileMode(chmod)
  // Called only to validate the patterns.
  copyFilter(exclude)
  checkRemote(copy)
  const paths = copy.sources.filter(source => !isRemote(source))
  const destination = absoluteDestination(copy.destination, stage.config.WorkingDir)
  // --link is ignored if owner names must be looked up in lower layers, and with --chmod, as in BuildKit.
  const isLinked = copy.link && !dialect.ignoresLink && mode === undefined && (chown === undefined || !hasNames(chown))
  const documents = copy.heredocs.map(({ name }) => `<<${name}`)
  const words = [kind.toUpperCase(), ...(parents ? ['--parents'] : []), ...flagsOf(copy)]
  return {
    history: [...words, ...copy.sources, ...documents, copy.destination, '# buildkit'].join(' '),
    inputs: paths.length === 0 ? [] : [{ from, paths }],
    prepare: async (session, open) => {
      const tree = paths.length === 0 ? undefined : new SourceTree(session, await open(from))
      const held: AsyncDisposable[] = tree === undefined ? [] : [tree]
      const release = async (): Promise<void> => {
        for (const each of held) await each[Symbol.asyncDispose]()
      }
      try {
        const sources = await sourcesOf(copy, destination, tree, session, each => held.push(each))
        const checksum = checksumOfAll(sources, copy)
        // `shares` is the tree whose large files may be hard-linked instead of copied. None with --link: its layer may
        // be stacked on any other, even one that has the same files.
        const plan = { copy, sources, destination, mode, shares: isLinked ? undefined : tree }
        const createdByWords = [kind.toUpperCase(), ...flagsOf(copy), checksum, 'in', `${copy.destination} `]
        return {
          // The inputs of the cache key.
          facts: [kind, checksum, paths, destination, chown, chmod, exclude, parents, isLinked],
          isLinked,
          createdBy: [...shellOf(stage.config), '#(nop)', ...createdByWords].join(' '),
          // `createdBy` identifies the step, so an image's history can serve as its cache.
          isToldByHistory: true,
          run: ({ layers }) => copyStep(plan, layers, session),
          [Symbol.asyncDispose]: release,
        }
      } catch (error) {
        await release()
        throw error
      }
    },
  }
}

/** Expands variables, except in --exclude patterns. A flag with an empty value counts as absent. */
function expanded(instruction: CopyInstruction, { stage, args, escape, dialect }: Scope): Copy {
  const variables = visibleVariables(stage.config, args)
  const expand = (word: string): string => expandWord(word, variables, escape)
  const optional = (word: string | undefined): string | undefined => expand(word ?? '') || undefined
  return {
    ...instruction,
    dialect,
    sources: instruction.sources.map(expand),
    destination: expand(instruction.destination),
    from: optional(instruction.from),
    chown: optional(instruction.chown),
    chmod: optional(instruction.chmod),
    checksum: optional(instruction.checksum),
    heredocs: instruction.heredocs.map(document =>
      document.expand ? { ...document, content: expandDocument(document.content, variables) } : document,
    ),
  }
}

async function sourcesOf(
  copy: Copy,
  destination: string,
  tree: SourceTree | undefined,
  session: BuildSession,
  hold: (held: AsyncDisposable) => void,
): Promise<readonly CopySource[]> {
  const sources: CopySource[] = []
  for (const source of copy.sources)
    sources.push(
      tree === undefined || isRemote(source)
        ? await remoteSource(source, copy, session, hold)
        : await pathSource(source, tree, copy),
    )
  sources.push(...copy.heredocs.map(document => heredocSource(document, session)))
  if (!copy.dialect.checksCopySources) return sources
  const count = sources.reduce((sum, source) => sum + source.count, 0)
  if (count === 0) throw sourceFailed(copy, 'no source files were specified')
  if (count > 1 && !destination.endsWith('/'))
    throw copyFailed(
      `When using ${copy.kind.toUpperCase()} with more than one source file, the destination must be a ` +
        'directory and end with a /',
    )
  return sources
}

/**
 * The combined checksum of all sources, as the classic builder's history shows it: "file:…", "dir:…" or "multi:…". It
 * also covers --unpack and whether files become root's, which the rest of the history entry omits.
 */
function checksumOfAll(sources: readonly CopySource[], { unpack, from, dialect }: Copy): string {
  const [first, ...others] = sources.filter(({ count }) => count > 0)
  const kind = first?.count !== 1 || others.length > 0 ? 'multi' : first.isDirectory ? 'dir' : 'file'
  const isAsRoot = dialect.copiesAsRoot && from === undefined
  return `${kind}:${sha256Hex(JSON.stringify([sources.map(({ checksum }) => checksum), unpack, isAsRoot]))}`
}

function flagsOf({ chown, chmod }: Copy): readonly string[] {
  return [...(chown === undefined ? [] : [`--chown=${chown}`]), ...(chmod === undefined ? [] : [`--chmod=${chmod}`])]
}

function absoluteDestination(destination: string, workdir = ''): string {
  const path = posix.resolve('/', workdir, destination)
  return path !== '/' && /(^|\/)\.?$/.test(destination) ? `${path}/` : path
}
