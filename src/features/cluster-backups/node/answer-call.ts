/** Carries out the leader's calls with restic. A manifest's snapshot has the folder `cluster`, with the files below. */
import { mkdir, readdir, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { decodeStored, encode, make } from '../../../api/codec/codec.ts'
import type {
  BackupEntry,
  RepositoryAnswer,
  RepositoryCall,
  RepositoryVerb,
  SavedImage,
} from '../../../api/generated/cluster-backups.ts'
import { badSettings, parseBackupSettings, STATE_KEY_VARIABLE } from '../../../api/swarm/volume/backup-settings.ts'
import { hasCode, ShoalError } from '../../../base/errors.ts'
import { createId } from '../../../base/ids.ts'
import { streamOf } from '../../../base/rpc.ts'
import { VERSION } from '../../../base/version.ts'
import type { DaemonDeps } from '../../../daemon/node-feature.ts'
import { createBackup } from '../../../daemon/recovery/backup-stream.ts'
import { resticFailedError } from '../../../daemon/restic/restic-errors.ts'
import {
  isOnSameDisk,
  Restic,
  RESTIC_TIMEOUTS,
  restoreSnapshot,
  retryWhileLocked,
} from '../../../daemon/restic/restic.ts'
import { openStream, sealStream } from '../../../platform/backup/sealed-stream.ts'
import { clockTags } from '../../../daemon/restic/misdated-snapshots.ts'
import { BlobFolder } from '../../../platform/files/blob-folder.ts'
import { shortId } from '../model.ts'
import { entryTags, findExpired, forgetEntries, listEntries } from './snapshots.ts'

const ROOT = 'cluster'
const MANIFEST_FILE = 'manifest'
/** The same as `shoal swarm backup` writes, for a cluster that has lost only its managers. */
const STATE_FILE = 'state'
const IMAGES_FOLDER = 'images'

interface CallScope {
  readonly deps: DaemonDeps
  readonly restic: Restic
  readonly call: RepositoryCall
  readonly entry: BackupEntry
  readonly signal: AbortSignal
}
type Answer = Promise<Partial<RepositoryAnswer>>

const VERBS: Readonly<Record<RepositoryVerb, (scope: CallScope) => Answer>> = {
  list: ({ restic, signal }) => listEntries(restic, signal),
  prepare,
  save: scope => inFolder(scope, save),
  load,
  fetch: scope => inFolder(scope, fetchImages),
  expire: async ({ restic, entry, call, signal }) => {
    const list = await listEntries(restic, signal)
    const scheduled = list.entries.filter(({ series, reason }) => series === entry.series && reason === 'scheduled')
    // Every rule keeps the newest backup.
    if (list.warnings.length > 0 || scheduled.length < 2) return list
    const { ids, warnings } = await findExpired(restic, entry.series, call.keep, signal)
    return { ...list, ids: warnings.length === 0 ? ids : [], warnings }
  },
  forget: ({ restic, entry, call, signal }) => forgetEntries(restic, entry, call.ids, signal).then(() => ({})),
  check: ({ restic, call, signal }) =>
    retryWhileLocked(restic, () => restic.run(['check', '-q', '--read-data-subset', call.share], signal), signal).then(
      () => ({}),
    ),
  probe,
}

export function answerCall(deps: DaemonDeps, call: RepositoryCall, signal: AbortSignal): Answer {
  const { dataRoot, execRoot } = deps.live.current
  const folders = { stage: join(execRoot, 'cluster-backup'), cache: join(dataRoot, 'backup-cache') }
  const host = {
    processes: deps.kernel.processes,
    clock: deps.clock,
    folders,
    program: 'restic',
    limits: RESTIC_TIMEOUTS,
    proxies: deps.engine.buildParts.registry.proxies,
  }
  const restic = new Restic(host, parseBackupSettings(call.settings))
  return VERBS[call.verb]({ deps, restic, call, entry: call.entry ?? make('BackupEntry', {}), signal })
}

async function prepare({ restic, signal }: CallScope): Answer {
  const list = await listEntries(restic, signal).catch(async (error: unknown) => {
    if (!hasCode(error, 'no-backup-repository')) throw error
    await restic.run(['init', '-q'], signal)
    return {}
  })
  return { ...list, isOnSameDisk: await isOnSameDisk(restic) }
}

/** The folders of the calls under way. */
const usedFolders = new Set<string>()

/** Gives a call an empty folder beside the images, and removes those that an earlier daemon has left. */
async function inFolder(scope: CallScope, work: (scope: CallScope, folder: string) => Answer): Answer {
  const parent = join(scope.deps.live.current.dataRoot, 'swarm', 'backup')
  const folder = join(parent, createId(scope.deps.random))
  usedFolders.add(folder)
  try {
    await mkdir(join(folder, IMAGES_FOLDER), { recursive: true, mode: 0o700 })
    for (const other of (await readdir(parent)).map(name => join(parent, name)))
      if (!usedFolders.has(other)) await rm(other, { recursive: true, force: true, maxRetries: 5 })
    return await work(scope, folder)
  } finally {
    await rm(folder, { recursive: true, force: true }).finally(() => usedFolders.delete(folder))
  }
}

async function save({ deps, restic, call, entry, signal }: CallScope, folder: string): Answer {
  const images: SavedImage[] = []
  for (const { digest } of call.manifest?.images ?? [])
    images.push({ digest, blobs: await deps.imageBlobs.linkInto(digest, join(folder, IMAGES_FOLDER)) })
  const missingImages = images.flatMap(({ digest, blobs }) => (blobs.length === 0 ? digest : []))
  const label = { clusterId: deps.swarm.state?.clusterId ?? '', createdAtMs: entry.atMs, productVersion: VERSION }
  await writeFile(
    join(folder, MANIFEST_FILE),
    sealStream(label, call.key, streamOf(encode('BackupManifest', { ...call.manifest, images }))),
  )
  if (entry.isWhole)
    await writeFile(
      join(folder, STATE_FILE),
      createBackup(deps.swarm.manager(), label, { passphrase: call.key, signal }),
    )
  const failures = entry.failures + missingImages.length
  const maker = [`node=${deps.swarm.state?.nodeId ?? ''}`, ...clockTags(deps.clock)]
  const tags = [...entryTags({ ...entry, failures }), ...maker].flatMap(tag => ['--tag', tag])
  // Linking changes the ctime of a blob, but never its content.
  const args = ['backup', '-q', '--json', '--ignore-inode', '--host', 'shoal', ...tags, ROOT]
  const volumes = new Map([[ROOT, folder]])
  const upload = (...more: string[]): ReturnType<Restic['run']> =>
    retryWhileLocked(restic, () => restic.run([...args, ...more], signal, { volumes }), signal)
  const { stdout } = await upload().catch((error: unknown) => {
    if (!hasCode(error, 'restic-failed')) throw error
    // restic's search for the previous snapshot fails if any is unreadable.
    return upload('--force')
  })
  const id = /"snapshot_id":"(\w+)"/.exec(stdout.toString())?.[1]
  if (id === undefined) throw resticFailedError('restic did not report a snapshot')
  return { ids: [id], missingImages }
}

async function load({ restic, call, entry, signal }: CallScope): Answer {
  const advice = 'use the file to which "shoal backup enable" has added it'
  if (call.key === '') throw badSettings(`${STATE_KEY_VARIABLE} is missing; ${advice}`)
  const { stdout } = await restic.run(['dump', '-q', '--no-lock', entry.id, `/${ROOT}/${MANIFEST_FILE}`], signal)
  // restic has verified the file, so only the key can be wrong.
  const chunks = await openStream(streamOf(stdout), call.key)
    .then(({ content }) => Readable.from(content).toArray() as Promise<Uint8Array[]>)
    .catch(() => {
      throw badSettings(`they lack the ${STATE_KEY_VARIABLE} of backup ${shortId(entry.id)}; ${advice}`)
    })
  return { manifest: decodeStored('BackupManifest', Buffer.concat(chunks)) }
}

async function fetchImages({ deps: { imageBlobs }, restic, call, entry, signal }: CallScope, folder: string): Answer {
  const pathOf = (digest: string): string => join(IMAGES_FOLDER, digest.slice('sha256:'.length))
  const wanted = new Set(call.images.flatMap(({ blobs }) => blobs))
  const includes = [...wanted].flatMap(digest => ['--include', `/${ROOT}/${pathOf(digest)}`])
  if (wanted.size > 0) await restoreSnapshot(restic, [entry.id, ...includes], new Map([[ROOT, folder]]), signal)
  const damaged = new Set<string>()
  for (const digest of wanted) {
    signal.throwIfAborted()
    imageBlobs.lease(digest)
    await imageBlobs.folder
      .write(digest, new BlobFolder(join(folder, IMAGES_FOLDER)).read(digest))
      .catch((error: unknown) => {
        if (!hasCode(error, 'blob-mismatch') && !hasCode(error, 'no-such-blob')) throw error
        damaged.add(digest)
      })
    await rm(join(folder, pathOf(digest)), { force: true })
  }
  return {
    missingImages: call.images.flatMap(({ digest, blobs }) =>
      blobs.length === 0 || blobs.some(blob => damaged.has(blob)) ? digest : [],
    ),
  }
}

/** Fails if the registry no longer has the image. An outage or a rate limit says nothing about the backup. */
async function probe({ deps, call: { image, registryAuth }, signal }: CallScope): Answer {
  return deps.engine.images.volumesAtRegistry(image, registryAuth || undefined, signal).then(
    () => ({}),
    (error: unknown) =>
      error instanceof ShoalError && error.kind === 'not-found'
        ? { error: `its registry no longer has the image ${image}` }
        : {},
  )
}
