import { createReadStream } from 'node:fs'
import { lstat, mkdir, utimes } from 'node:fs/promises'
import { join, relative } from 'node:path'
import { messageOf, ShoalError } from '../../../src/base/errors.ts'
import { sha256Hex } from '../../../src/system/sha256.ts'
import { ConfinedRoot } from '../../engine/files/confined-root.ts'
import { pathOf } from '../../engine/files/file-name.ts'
import type { FileTrees } from '../../engine/files/file-trees.ts'
import { canGraft, type Graft } from '../../engine/files/pack-arguments.ts'
import type { Layer } from '../../engine/image/layer-store.ts'
import { resolveInRoot } from '../../engine/runtime/path-in-root.ts'
import { openStep, type BuildSession } from '../build-session.ts'
import { TAKES_ALL } from './copy-filter.ts'
import { ownerOf } from './copy-owner.ts'
import { checksumOfAll, findSources, type CopySource } from './copy-sources.ts'
import { copyTree, makeDirectories, ROOT, type Owner } from './copy-tree.ts'
import { decompress } from '../../engine/files/decompress.ts'
import type { KnownFiles } from '../../../src/api/engine/build-request.ts'
import { parseFileMode, type FileMode } from './file-mode.ts'
import type { CopyInstruction } from '../../dockerfile/instruction.ts'
import type { ContentChecksum } from './layer-checksums.ts'
import { isArchive } from './is-archive.ts'
import { SharedFiles, type SharedFilesParts } from './shared-files.ts'
import { shellOf, type StageConfig } from '../../dockerfile/metadata.ts'

export interface CopyPlan {
  readonly instruction: CopyInstruction
  readonly sources: readonly CopySource[]
  /** Absolute path; a trailing slash marks a directory. */
  readonly destination: string
  readonly chown: string | undefined
  readonly mode: FileMode | undefined
  readonly isBuildkit: boolean
  /** Files keep their owners when there is no --chown. */
  readonly keepsOwners: boolean
  readonly createdBy: string
}

/**
 * Resolves the sources of a COPY or ADD and its cache key.
 * @param root directory that source paths are relative to
 * @param options.isBuildkit as BuildKit copies, not as Docker's classic builder: COPY --from keeps the files' owners,
 * wildcards may match nothing, and several sources need no slash behind the destination
 * @param options.checksumOf computes checksums of large files
 * @throws `copy-failed` (invalid-argument) in Docker's words
 */
export async function planCopy(
  instruction: CopyInstruction,
  stage: StageConfig,
  root: string,
  session: BuildSession,
  {
    isBuildkit,
    index,
    checksumOf,
  }: {
    readonly isBuildkit: boolean
    readonly index: KnownFiles | undefined
    readonly checksumOf: ContentChecksum | undefined
  },
): Promise<CopyPlan> {
  const scratch = join(session.scratch, `copy-${session.next()}`)
  await mkdir(scratch)
  const written = instruction.destination
  const destination = absoluteDestination(written, stage.config.WorkingDir)
  const keepsOwners = isBuildkit && instruction.from !== undefined && instruction.chown === undefined
  const sources = await findSources({
    instruction,
    root,
    scratch,
    isBuildkit,
    keepsOwners,
    index,
    checksumOf,
    remote: {
      processes: session.parts.kernel.processes,
      signal: session.signal,
      openAgent: () => session.request.openAgent?.('default') ?? Promise.resolve(undefined),
      readSecret: session.request.readSecret,
      policy: session.request.policy,
    },
    sources: instruction.sources,
    documents: instruction.heredocs,
  })
  if (sources.length > 1 && !destination.endsWith('/') && !isBuildkit)
    throw new ShoalError(
      'invalid-argument',
      'copy-failed',
      `When using ${instruction.kind.toUpperCase()} with more than one source file, the destination must be a ` +
        'directory and end with a /',
    )
  const { chown } = instruction
  // With an empty variable the files keep their modes.
  const chmod = instruction.chmod || undefined
  const checksum = await checksumOfAll(sources, texts => sha256Hex(texts.join(',')))
  const options = [
    ...(chown === undefined ? [] : [`--chown=${chown}`]),
    ...(chmod === undefined ? [] : [`--chmod=${chmod}`]),
  ]
  return {
    instruction,
    sources,
    destination,
    chown,
    mode: chmod === undefined ? undefined : parseFileMode(chmod),
    isBuildkit,
    keepsOwners,
    createdBy: [
      ...shellOf(stage.config),
      '#(nop)',
      instruction.kind.toUpperCase(),
      ...options,
      checksum,
      'in',
      `${written} `,
    ].join(' '),
  }
}

/** Whether a copy needs nothing of the files below it: names of owners stand in their /etc/passwd. */
export function isIndependent({ chown }: CopyPlan): boolean {
  return chown === undefined || /^\d+(:\d+)?$/.test(chown)
}

/**
 * Copies the sources onto the layers.
 * @param from layers that the sources are in, mounted
 * @returns the new layer
 */
export async function copyStep(
  plan: CopyPlan,
  layers: readonly string[],
  session: BuildSession,
  from?: Pick<SharedFilesParts, 'root' | 'directories'>,
): Promise<Layer | undefined> {
  await using step = await openStep(session, layers)
  // A later source could replace a file of an earlier one.
  const shared = from === undefined || plan.sources.length > 1 ? undefined : await shareFiles(from, layers, session)
  const owner = plan.chown === undefined ? undefined : await ownerOf(plan.chown, step.root, plan.isBuildkit)
  let graft: Graft | undefined
  try {
    graft = await graftOf(plan, step.root, owner, session.parts)
    for (const source of graft === undefined ? plan.sources : [])
      await copyOne(source, plan, { root: step.root, owner, shared }, session.parts)
  } catch (error) {
    const reason = messageOf(error)
      .replaceAll(step.root, '')
      .replace(/^ENOTDIR: (.*?), (\w+) '(.*)'$/, '$2 $3: $1')
    throw new ShoalError('invalid-argument', 'copy-failed', `failed to copy files: ${reason}`, { cause: error })
  }
  return await (graft === undefined ? step.keep(shared) : step.keepWith(graft))
}

/**
 * Prepares a copy of one large directory, as in `COPY . .`, straight into its layer. Through the overlay each file
 * costs more, and is read a second time for the layer's digest.
 */
async function graftOf(
  plan: CopyPlan,
  root: string,
  owner: Owner | undefined,
  { store, clock }: Pick<BuildSession['parts'], 'store' | 'clock'>,
): Promise<Graft | undefined> {
  const [source, ...others] = plan.sources
  if (source === undefined || others.length > 0 || !(await isLargeTree(source, plan, store.layers.trees)))
    return undefined
  const target = await resolveInRoot(root, plan.destination)
  const made = owner ?? ROOT
  const destination = relative(root, target)
  const graft = { destination, source: source.path, owner: plan.keepsOwners ? owner : made }
  if (!canGraft(graft)) return undefined
  await during('failed to copy directory', async () => {
    await makeDirectories(target, made)
    // Also brings a directory of the image into the step's changes.
    await utimes(pathOf(target), clock.nowMs() / 1000, clock.nowMs() / 1000)
  })
  return graft
}

async function isLargeTree(source: CopySource, { mode }: CopyPlan, trees: FileTrees): Promise<boolean> {
  return source.isDirectory && source.filter === TAKES_ALL && mode === undefined && trees.isLarge(source.path)
}

async function shareFiles(
  from: Pick<SharedFilesParts, 'root' | 'directories'>,
  layers: readonly string[],
  { parts: { store, kernel } }: BuildSession,
): Promise<SharedFiles> {
  const below = await Promise.all(
    layers.map(async id => ({ directory: store.layers.directory(id), layer: await store.layers.get(id) })),
  )
  const known = below.flatMap(({ directory, layer }) => (layer === undefined ? [] : [{ directory, layer }]))
  return new SharedFiles({ ...from, below: known, processes: kernel.processes })
}

async function copyOne(
  source: CopySource,
  plan: CopyPlan,
  {
    root,
    owner,
    shared,
  }: { readonly root: string; readonly owner: Owner | undefined; readonly shared: SharedFiles | undefined },
  { kernel, store }: Pick<BuildSession['parts'], 'kernel' | 'store'>,
): Promise<void> {
  const { destination, mode } = plan
  const target = await resolveInRoot(root, destination)
  const made = owner ?? ROOT
  const copying = {
    mounts: kernel.mounts,
    owner: plan.keepsOwners ? owner : made,
    mode,
    filter: source.filter,
    shared,
  }
  if (source.isDirectory) {
    await during('failed to copy directory', async () => {
      if (await isLargeTree(source, plan, store.layers.trees))
        await copyLargeTree(source.path, destination, { root, owner: copying.owner, made }, store.layers.trees)
      else await copyTree(source.path, target, copying)
    })
    return
  }
  if (source.unpacks && (await isArchive(source.path, kernel.processes))) {
    await makeDirectories(target, made)
    await using confined = await ConfinedRoot.open(root, { writable: true })
    await using directory = await confined.find(destination, { follow: true })
    await store.layers.trees.unpack(decompress(createReadStream(source.path), kernel.processes), directory, {
      root: confined,
      noOverwriteDirNonDir: false,
      owner,
    })
    return
  }
  const existing = await lstat(target).catch(() => undefined)
  const isInto = destination.endsWith('/') || existing?.isDirectory() === true
  if (isInto) await during('failed to create new directory', () => makeDirectories(target, made))
  await copyTree(source.path, isInto ? join(target, source.name) : target, copying)
}

/** Copies the contents of a directory by the programs for archives. */
async function copyLargeTree(
  source: string,
  destination: string,
  { root, owner, made }: { readonly root: string; readonly owner: Owner | undefined; readonly made: Owner },
  trees: FileTrees,
): Promise<void> {
  await makeDirectories(await resolveInRoot(root, destination), made)
  await using from = await ConfinedRoot.open(source, { writable: false })
  await using confined = await ConfinedRoot.open(root, { writable: true })
  await using directory = await confined.find(destination, { follow: true })
  const tar = trees.pack(await from.find('/', { follow: true }), { root: from, name: '' })
  await trees.unpack(tar, directory, { root: confined, noOverwriteDirNonDir: false, owner })
}

/** Prefixes an error with the operation that failed. */
async function during(what: string, work: () => Promise<void>): Promise<void> {
  try {
    await work()
  } catch (cause) {
    throw new ShoalError('invalid-argument', 'copy-failed', `${what}: ${messageOf(cause)}`, { cause })
  }
}

function absoluteDestination(destination: string, workdir: string | undefined): string {
  const below = workdir === undefined || workdir === '' ? '/' : workdir
  const parts: string[] = []
  for (const part of (destination.startsWith('/') ? destination : `${below}/${destination}`).split('/')) {
    if (part === '..') parts.pop()
    else if (part !== '' && part !== '.') parts.push(part)
  }
  const isDirectory = /(^|\/)\.?$/.test(destination)
  return parts.length === 0 ? '/' : `/${parts.join('/')}${isDirectory ? '/' : ''}`
}
