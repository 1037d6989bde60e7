import { expandWord } from '../../dockerfile/expand-word.ts'
import type { Instruction } from '../../dockerfile/instruction.ts'
import { visibleVariables, type StageConfig } from '../../dockerfile/metadata.ts'
import { resolveInRoot } from '../../engine/runtime/path-in-root.ts'
import type { BuildSession } from '../build-session.ts'
import { parseRunMount } from '../run/mount-option.ts'
import { treeChecksum } from '../copy/tree-checksum.ts'

/** Files that a COPY --from or a RUN --mount reads: those of a stage, an image or a folder. */
export interface SourceFiles {
  /** Overlaid, bottom first. */
  readonly directories: readonly string[]
  /** Cache key of the files; undefined when only their contents tell. */
  readonly key: string | undefined
}

export interface StageSources {
  /** @param from a stage by number or name, a named context or an image; undefined for the build context */
  find(from: string | undefined): Promise<SourceFiles>
}

/** Sources of the bind mounts of a RUN, opened before the step runs, since they may have to be built. */
export interface MountSources {
  readonly keys: readonly string[]
  readonly of: (from: string | undefined) => readonly string[]
}

export async function findMountSources(
  { mounts }: Extract<Instruction, { readonly kind: 'run' }>,
  { config }: StageConfig,
  { args, escape }: BuildSession,
  sources: StageSources,
): Promise<MountSources> {
  const variables = visibleVariables(config, args)
  const found = new Map<string | undefined, readonly string[]>()
  const keys: string[] = []
  for (const text of mounts) {
    const mount = parseRunMount(expandWord(text, variables, escape), config.WorkingDir || '/')
    const from = 'from' in mount ? mount.from : undefined
    if (mount.kind !== 'bind' && from === undefined) continue
    const { directories, key } = await sources.find(from)
    found.set(from, directories)
    const source = 'source' in mount ? mount.source : '/'
    keys.push(key ?? (await treeChecksum(await resolveInRoot(directories[0] ?? '', source), '', () => false)))
  }
  return { keys, of: from => found.get(from) ?? [] }
}
