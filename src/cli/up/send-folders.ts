/** Sends the changes of a project's writable folders to their volumes. */
import { createReadStream, statSync } from 'node:fs'
import { basename, join, posix } from 'node:path'
import type { Readable } from 'node:stream'
import { isDeepStrictEqual } from 'node:util'
import { CHANGES_ENTRY, NOTHING_SENT, type FolderChanges, type SentFiles } from '../../api/engine/sent-files.ts'
import type { StackRequest } from '../../api/engine/stack-json.ts'
import type { Service, ServiceSpec } from '../../api/engine/swarm-json.ts'
import { versionNeeded } from '../../api/swarm/capability.ts'
import { FOLDER_VERSION_LABEL } from '../../api/swarm/stack.ts'
import { poll } from '../../base/async/poll.ts'
import { hasCode, messageOf, ShoalError } from '../../base/errors.ts'
import { hasRemoteCode, isUnknownRoute } from '../../client/api-client.ts'
import { nameOf } from '../../compose/convert/scope.ts'
import type { Project } from '../../compose/project/adapt-project.ts'
import type { DataFolder } from '../../compose/project/data-folders.ts'
import { isWithin } from '../../compose/project/local-tree.ts'
import { packTar } from '../../system/tar.ts'
import type { CliContext } from '../cli-context.ts'
import { withSlashes } from '../local-files.ts'
import { compareFolder, isFile, type Comparison } from './compare-folder.ts'
import { selectFiles, type HeldPath, type VolumeReader } from './ignored-files.ts'
import { listFolder, localPathOf, type LocalFolder } from './local-folder.ts'

export const OUTDATED_CLUSTER = `that needs ${versionNeeded('sent-folders')} on the managers and on the volume's node`
/** How long a node may take to tell a new leader of its volumes. */
export const FIRST_REPORT_TIMEOUT_MS = 10_000
export const POLL_MS = 200

/** A writable folder that the deployment mounts, beside its volume. */
export interface FolderState {
  readonly folder: DataFolder
  /** The volume's name. */
  readonly name: string
  readonly local: LocalFolder
  /** What has been sent; absent if that is not known. */
  readonly sent?: SentFiles | undefined
  /** Absent if the folder cannot be compared. Then `obstacle` says why, unless the volume has no record. */
  readonly comparison?: Comparison
  readonly obstacle?: string
  /** The ignored paths that the comparison leaves out, although they have changed or may have. */
  readonly held?: readonly HeldPath[]
  /** Where removed services had this folder as a bind mount. */
  readonly bound?: { readonly path: string; readonly node: string } | undefined
}

export interface FolderOptions {
  /** Set when deploying a followed stack's commit. */
  readonly isUnattended?: boolean
  /** Absolute paths whose changes are sent although their volumes have no record, or they look like local data. */
  readonly sends?: readonly string[]
  /** By host path: the node on which removed services of the stack wrote it. */
  readonly pathNodes?: Readonly<Record<string, string>>
}

/** Compares each writable folder that the request mounts with its volume. Changes nothing. */
export async function readFolders(
  context: CliContext,
  { stack, model, data }: Project,
  { Services }: StackRequest,
  deployed: readonly Service[],
  { isUnattended: isCommit = false, sends = [], pathNodes = {} }: FolderOptions,
): Promise<readonly FolderState[]> {
  const mounted = (Services ?? []).flatMap(mountsOf).map(({ Source }) => Source)
  const read = async (folder: DataFolder, name: string): Promise<FolderState> => {
    const local = await listFolder(folder, { environment: context.environment, signal: context.signal, isCommit })
    try {
      const sent = await readSent(context, stack, name)
      const isForced = (path: string): boolean => sends.some(each => isWithin(each, join(folder.source, path)))
      if (sent === undefined && !isForced('')) return { folder, name, local }
      if (local.problem !== undefined) return { folder, name, local, sent, obstacle: local.problem }
      const volume = volumeReader(context, stack, name, deployed)
      const selected = await selectFiles(folder, local, sent ?? NOTHING_SENT, volume, isForced)
      const comparison = await compareFolder(selected.local, selected.before, mountedIn(folder), volume.find)
      return { folder, name, local, sent, comparison, held: selected.held }
    } catch (error) {
      if (!hasCode(error, 'api-error')) throw error
      return { folder, name, local, obstacle: isOutdated(error) ? OUTDATED_CLUSTER : messageOf(error) }
    }
  }
  const named = data.map(
    folder => [folder, nameOf({ stack, model, isShoal: true }, folder.volume, model.volumes[folder.volume])] as const,
  )
  return Promise.all(
    named
      .filter(([, name]) => mounted.includes(name))
      .map(async ([folder, name]) => ({ ...(await read(folder, name)), bound: findBound(folder, pathNodes, mounted) })),
  )
}

/** Just after an election or a daemon's restart, a volume is unavailable until its node has reported it. */
export async function readSent(context: CliContext, stack: string, name: string): Promise<SentFiles | undefined> {
  const read = async () => context.api().get(`${routeOf(name)}/sent`, { stack })
  const readIfAvailable = async () =>
    read().catch((error: unknown) => {
      if (hasRemoteCode(error, 'volume-not-usable')) return undefined
      throw error
    })
  const { clock, signal } = context
  const answer = await poll(readIfAvailable, { clock, signal, intervalMs: POLL_MS, timeoutMs: FIRST_REPORT_TIMEOUT_MS })
  return (answer ?? (await read())).Sent
}

function volumeReader(context: CliContext, stack: string, name: string, deployed: readonly Service[]): VolumeReader {
  const ask = async (body: object) => context.api().post(`${routeOf(name)}/files`, body, { stack })
  const users = deployed.filter(({ Spec }) => mountsOf(Spec ?? {}).some(({ Source }) => Source === name))
  return {
    find: async Paths => (await ask({ Paths })).Files,
    list: async Below => {
      const { Listing: listing } = await ask({ Below })
      if (listing === undefined) return undefined
      // A volume's time is rounded down to seconds. A move renews it, as `down` renews that of the services.
      const times = [Date.parse(listing.CreatedAt) + 1000, ...users.map(({ CreatedAt = '' }) => Date.parse(CreatedAt))]
      return { files: listing.Files, isComplete: listing.IsComplete, filledAtMs: Math.min(...times) }
    },
  }
}

/** The project may lie elsewhere on the node, so a path counts if it ends as the folder's does, and is not mounted. */
function findBound(
  { path: written, source }: DataFolder,
  pathNodes: Readonly<Record<string, string>>,
  mounted: readonly (string | undefined)[],
): FolderState['bound'] {
  const relative = posix.normalize(withSlashes(written)).replace(/^((\.\.|~)\/)+|\/$/g, '')
  const end = `/${/^[./]*$|^\//.test(relative) ? basename(source) : relative}`
  const found = Object.entries(pathNodes).find(([path]) => path.endsWith(end) && !mounted.includes(path))
  return found && { path: found[0], node: found[1] }
}

/** An older daemon refuses a deployer the routes that it does not know. */
export function isOutdated(error: unknown): boolean {
  const isRefused = error instanceof ShoalError && error.kind === 'permission-denied'
  return (
    (isRefused && !hasRemoteCode(error, 'out-of-scope')) ||
    isUnknownRoute(error) ||
    hasRemoteCode(error, 'node-too-old')
  )
}

/** The changes that will be sent; undefined if there are none, not even of the record. */
export function updateOf({ comparison, sent }: FolderState): Comparison | undefined {
  if (comparison === undefined || comparison.conflicts.length > 0) return undefined
  return comparison.Changes.length > 0 || !isDeepStrictEqual(comparison.Sent.Files, sent?.Files)
    ? comparison
    : undefined
}

/**
 * Labels each container with the versions of the folders that it mounts, so that changed files replace its task: most
 * programs read their configuration only at the start. A folder that has never changed adds no label.
 */
export function withFolderVersions(
  request: StackRequest,
  folders: readonly FolderState[],
  deployed: readonly Service[],
): StackRequest {
  const withVersions = (spec: ServiceSpec): ServiceSpec => {
    const before = deployed.find(({ Spec }) => Spec?.Name === spec.Name)?.Spec?.TaskTemplate?.ContainerSpec?.Labels
    const labels = folders.flatMap(state => {
      const mounts = mountsOf(spec).filter(({ Source }) => Source === state.name)
      const versions = new Map(Object.entries((updateOf(state)?.Sent ?? state.sent)?.Versions ?? {}))
      const key = FOLDER_VERSION_LABEL + state.folder.volume
      const known = new Set(mounts.flatMap(({ VolumeOptions }) => versions.get(VolumeOptions?.Subpath ?? '') ?? []))
      const value = [...known].sort().join() || before?.[key]
      return mounts.length === 0 || value === undefined ? [] : [[key, value] as const]
    })
    if (labels.length === 0) return spec
    const container = spec.TaskTemplate?.ContainerSpec
    const ContainerSpec = { ...container, Labels: { ...container?.Labels, ...Object.fromEntries(labels) } }
    return { ...spec, TaskTemplate: { ...spec.TaskTemplate, ContainerSpec } }
  }
  return folders.length === 0 ? request : { ...request, Services: request.Services?.map(withVersions) }
}

/** @throws ShoalError `volume-not-filled` */
export async function sendFolders(context: CliContext, stack: string, folders: readonly FolderState[]): Promise<void> {
  for (const state of folders) {
    const update = updateOf(state)
    if (update === undefined) continue
    await sendChanges(context, state, update, { stack }).catch((error: unknown) => {
      context.signal.throwIfAborted()
      throw notSent(state.folder, messageOf(error))
    })
  }
}

export async function sendChanges(
  context: CliContext,
  { folder, name }: FolderState,
  changes: FolderChanges,
  query: { readonly stack: string; readonly node?: string },
): Promise<void> {
  const body = packChanges(folder, changes)
  await context.api().json('PUT', `${routeOf(name)}/sent`, { query, body, signal: context.signal })
}

export function packChanges(folder: DataFolder, { Changes, Sent }: FolderChanges): Readable {
  return packTar(async tar => {
    await tar.add({ name: CHANGES_ENTRY }, JSON.stringify({ Changes, Sent }))
    for (const [at, { Path, After }] of Changes.entries()) {
      if (After === undefined || !isFile(After)) continue
      const path = localPathOf(folder, Path)
      await tar.addStream({ name: String(at), size: statSync(path).size }, createReadStream(path))
    }
  })
}

export function notSent({ path }: DataFolder, why: string): ShoalError {
  return new ShoalError('failed-precondition', 'volume-not-filled', `nothing was deployed: cannot copy ${path}: ${why}`)
}

export function routeOf(volume: string): `/shoal/volumes/${string}` {
  return `/shoal/volumes/${encodeURIComponent(volume)}`
}

function mountedIn({ content, source, subpaths }: DataFolder): readonly string[] {
  return content === 'file' ? [basename(source)] : subpaths
}

function mountsOf({ TaskTemplate }: ServiceSpec) {
  return TaskTemplate?.ContainerSpec?.Mounts ?? []
}
