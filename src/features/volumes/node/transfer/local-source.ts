import { createReadStream, mkdirSync } from 'node:fs'
import { rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Duplex } from 'node:stream'
import { readSentRecord } from '../../../../../agent/engine/volume/sent-record.ts'
import type { SentFiles } from '../../../../api/engine/sent-files.ts'
import type { Volume } from '../../../../api/generated/objects.ts'
import { hasFreezeLabel, settingsOf, volumeName } from '../../../../api/swarm/volume/volume-labels.ts'
import { poll } from '../../../../base/async/poll.ts'
import { ShoalError } from '../../../../base/errors.ts'
import { createId } from '../../../../base/ids.ts'
import { dataFolderOf } from '../set-aside.ts'
import type { TreeStore } from '../tree-store.ts'
import { containersMounting, type VolumeHost } from '../volume-host.ts'
import { freezeWriters, type Freeze } from './freeze-writers.ts'
import { serveRsync } from './rsync.ts'
import {
  FreezeExpiredError,
  transferFailedError,
  type FileScanQuery,
  type TransferSource,
  type VolumeStats,
} from './source.ts'
import { queryForChangesSince, measureTree, saveSurvey, scanVolumeFiles } from './survey.ts'

/** Safety margin for comparing ctimes, whose resolution is a clock tick, or up to two seconds on some file systems. */
const CTIME_MARGIN_MS = 2_000
/** How long to wait for a container to exit after the managers already consider its task stopped. */
const STOP_WAIT_MS = 60_000
const STOP_POLL_MS = 50
/**
 * Maximum number of files for a reflink clone. At about 0.1 ms per file, cloning more would freeze the containers for
 * longer than sending the changes does.
 */
const REFLINK_FILES_MAX = 10_000

export interface LocalSourceOptions {
  readonly host: VolumeHost
  readonly trees: TreeStore
  readonly volumes: readonly Volume[]
  /** For a move the containers are stopped; for a copy they are frozen. */
  readonly purpose: 'move' | 'copy'
  /** Replaces the default of the label shoal.volume.freeze. */
  readonly freezeDefaultMs?: number
  readonly signal: AbortSignal
}

/** Serves this node's volumes for one transfer. Disposal thaws the containers, runs the `after` hooks and cleans up. */
export class LocalSource implements TransferSource, AsyncDisposable {
  /** For how long the containers were frozen. */
  pauseMs = 0
  /** What it is waiting for, if that shows in the usage of no process. */
  waitsFor: 'hook' | 'freeze' | 'disk' | undefined
  readonly #options: LocalSourceOptions
  readonly #id: string
  readonly #folder: string
  readonly #hooks: SnapshotHooks
  readonly #clones: AsyncDisposable
  readonly #connections = new Set<Duplex>()
  #files = Infinity
  #served = 0
  #isCloned = false
  #hold: { readonly atMs: number; readonly writers: readonly string[]; readonly freeze?: Freeze } | undefined

  constructor(options: LocalSourceOptions) {
    const { host, trees, volumes } = options
    this.#options = options
    this.#id = createId(host.random)
    this.#folder = join(host.runFolder, 'transfers', this.#id)
    this.#hooks = new SnapshotHooks(host, volumes)
    this.#clones = trees.hold(
      this.#id,
      volumes.map(({ id }) => id),
    )
    mkdirSync(this.#folder, { recursive: true, mode: 0o700 })
  }

  /** Maximum time that containers may be frozen; 0 if the data is copied without freezing them. */
  get freezeMs(): number {
    const { volumes, freezeDefaultMs } = this.#options
    if (freezeDefaultMs !== undefined && !volumes.some(hasFreezeLabel)) return freezeDefaultMs
    return Math.max(...volumes.map(volume => settingsOf(volume).freezeMs))
  }

  /** The folder with the volume's data: its clone once there is one. */
  folderOf(volumeId: string): string {
    const { host, trees, volumes } = this.#options
    const volume = volumes.find(({ id }) => id === volumeId)
    if (volume === undefined) throw transferFailedError(`volume ${volumeId} is not part of this transfer`)
    return this.#isCloned ? trees.dataOf(volumeId, this.#id) : dataFolderOf(host, volumeName(volume))
  }

  async describe(): Promise<Readonly<Record<string, VolumeStats>>> {
    const { host, volumes, purpose, signal } = this.#options
    const plain = (await this.#writers()).find(({ service }) => service === '')
    if (purpose === 'move' && plain !== undefined)
      throw transferFailedError(
        `container ${plain.name} on node ${host.hostname} uses it, and belongs to no service: stop it`,
      )
    const facts: Record<string, VolumeStats> = {}
    for (const volume of volumes) {
      const labels = host.engine.volumeIndex.find(volumeName(volume))?.labels ?? {}
      facts[volume.id] = { ...(await measureTree(host, this.folderOf(volume.id), signal)), labels }
    }
    this.#files = Object.values(facts).reduce((sum, { files }) => sum + files, 0)
    return facts
  }

  async sent(volumeId: string): Promise<SentFiles | undefined> {
    return readSentRecord(this.#options.host.files, this.folderOf(volumeId))
  }

  async stamp(): Promise<number> {
    const stampMs = this.#options.host.clock.nowMs() - CTIME_MARGIN_MS
    // Flush dirty pages: a write through mmap updates the file's ctime only if the page was clean.
    await this.flush()
    return stampMs
  }

  async flush(): Promise<void> {
    const { kernel, volumesFolder } = this.#options.host
    await this.#waitFor('disk', kernel.mounts.sync(volumesFolder))
  }

  async survey(volumeId: string, query: FileScanQuery): Promise<AsyncIterable<Uint8Array>> {
    // Buffer the scan in a file, so that a failed scan gives an error response instead of a broken connection.
    if (!this.#isCloned) await this.#scan(volumeId, query)
    return createReadStream(this.#surveyOf(volumeId))
  }

  async rsync(volumeId: string, password: string): Promise<Duplex> {
    const name = String(this.#served++)
    const settings = { folder: this.folderOf(volumeId), password, configFolder: this.#folder, name }
    const connection = serveRsync(this.#options.host.kernel.processes, settings)
    this.#connections.add(connection.once('close', () => this.#connections.delete(connection)))
    return connection
  }

  async before(): Promise<boolean> {
    return this.#options.purpose === 'copy' && this.#waitFor('hook', this.#hooks.before(this.#options.signal))
  }

  async hold(sinceMs: number): Promise<void> {
    const { host, purpose } = this.#options
    if (purpose === 'move') await this.#untilUnused()
    const mayClone = await this.canClone()
    const writers = purpose === 'move' ? [] : (await this.#writers()).map(({ id }) => id)
    const freezes = purpose === 'copy' && this.freezeMs > 0 && writers.length > 0
    const freeze = freezes ? { freeze: await this.#waitFor('freeze', freezeWriters(host, writers, this.freezeMs)) } : {}
    this.#hold = { atMs: host.clock.monotonicMs(), writers, ...freeze }
    if (mayClone) await this.#clone(sinceMs)
  }

  async release(): Promise<number> {
    const heldAtMs = this.#hold?.atMs ?? 0
    if (!this.#isCloned) await this.#endHold()
    return this.#options.host.clock.monotonicMs() - heldAtMs
  }

  /** Whether hold() can clone the volumes with reflinks (XFS, btrfs) and thaw right away. Valid after describe(). */
  async canClone(): Promise<boolean> {
    const { host, trees, volumes, purpose } = this.#options
    if (purpose === 'move' || this.freezeMs === 0 || this.#files > REFLINK_FILES_MAX) return false
    const probe = `${await trees.open(volumes[0]?.id ?? '', this.#id)}.probe`
    await writeFile(probe, 'x')
    return (await host.kernel.processes.run(['cp', '--reflink=always', probe, `${probe}2`])).code === 0
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#hold?.freeze?.end()
    for (const connection of this.#connections) connection.destroy()
    await this.#hooks.after().catch((err: unknown) => this.#options.host.logger.warn('a hook failed', { err }))
    await this.#clones[Symbol.asyncDispose]()
    await rm(this.#folder, { recursive: true, force: true })
  }

  async #waitFor<T>(what: LocalSource['waitsFor'], work: Promise<T>): Promise<T> {
    this.waitsFor = what
    return work.finally(() => (this.waitsFor = undefined))
  }

  async #clone(sinceMs: number): Promise<void> {
    const { host, trees, volumes, signal } = this.#options
    for (const { id } of volumes) {
      // Scan the originals for changes, since the cloned files get new ctimes.
      await this.#scan(id, queryForChangesSince(sinceMs))
      const argv = [
        'cp',
        '-a',
        '--preserve=xattr',
        '--reflink=always',
        '-T',
        this.folderOf(id),
        await trees.open(id, this.#id),
      ]
      const { code, stderr } = await host.kernel.processes.run(argv, { signal })
      if (code !== 0) throw transferFailedError(`cannot clone the volume: ${stderr.toString().split('\n')[0]}`)
    }
    await this.#endHold()
    this.#isCloned = true
  }

  async #endHold(): Promise<void> {
    const { host, purpose } = this.#options
    const hold = this.#hold
    if (hold === undefined) throw transferFailedError('the data was not held')
    const wasFrozen = hold.freeze?.end() ?? true
    if (hold.freeze !== undefined) this.pauseMs = Math.round(host.clock.monotonicMs() - hold.atMs)
    const started = (await this.#writers()).find(({ id }) => !hold.writers.includes(id))
    await this.#hooks.after()
    if (!wasFrozen)
      throw new FreezeExpiredError(
        `the last changes were not copied within the freeze of ${this.freezeMs / 1000} s on node ${host.hostname}; ` +
          'the label shoal.volume.freeze allows a longer one, and on XFS or btrfs it does not depend on size',
      )
    if (started !== undefined && (purpose === 'move' || this.freezeMs > 0))
      throw transferFailedError(`container ${started.name} started during the last pass`)
  }

  async #untilUnused(): Promise<void> {
    const { host, signal } = this.#options
    let user: string | undefined
    const isSettled = async (): Promise<boolean> => {
      const [writer] = await this.#writers()
      user = writer?.name
      // Nothing will stop a container that belongs to no service.
      return writer === undefined || writer.service === ''
    }
    await poll(isSettled, { clock: host.clock, signal, intervalMs: STOP_POLL_MS, timeoutMs: STOP_WAIT_MS })
    if (user !== undefined) throw transferFailedError(`container ${user} on node ${host.hostname} still uses it`)
  }

  async #scan(volumeId: string, query: FileScanQuery): Promise<void> {
    const { host, signal } = this.#options
    await saveSurvey(scanVolumeFiles(host, this.folderOf(volumeId), query, signal), this.#surveyOf(volumeId))
  }

  #surveyOf(volumeId: string): string {
    this.folderOf(volumeId)
    return join(this.#folder, `${volumeId}.survey`)
  }

  #writers(): ReturnType<typeof containersMounting> {
    return containersMounting(this.#options.host, this.#options.volumes.map(volumeName))
  }
}

/** Hook timeouts. `before` may be a long database dump; `after` must be quick, since daemon shutdown waits for it. */
const BEFORE_HOOK_TIMEOUT_MS = 3_600_000
const AFTER_HOOK_TIMEOUT_MS = 30_000

interface SnapshotHook {
  readonly containerId: string
  readonly before: string
  readonly after: string
}

/** Runs the user's commands before and after a copy or backup: each once, even if its service has several volumes. */
export class SnapshotHooks {
  readonly #host: VolumeHost
  readonly #volumes: readonly Volume[]
  readonly #begun: SnapshotHook[] = []

  constructor(host: VolumeHost, volumes: readonly Volume[]) {
    this.#host = host
    this.#volumes = volumes
  }

  /**
   * Runs the `before` hooks, skipping services that have no running task.
   * @returns whether a command ran
   * @throws ShoalError `hook-failed`
   */
  async before(signal: AbortSignal): Promise<boolean> {
    const hooks = new Map<string, SnapshotHook>()
    for (const volume of this.#volumes) {
      const writers = await containersMounting(this.#host, [volumeName(volume)])
      const first = { ...settingsOf(volume), service: volume.spec?.hookService ?? '' }
      for (const { service, before, after } of [first, ...(volume.spec?.otherHooks ?? [])]) {
        const containerId = writers.find(writer => service !== '' && writer.service === service)?.id
        if (containerId !== undefined) hooks.set(`${containerId}\0${before}\0${after}`, { containerId, before, after })
      }
    }
    for (const hook of hooks.values()) {
      this.#begun.push(hook)
      await this.#run(hook.containerId, hook.before, BEFORE_HOOK_TIMEOUT_MS, signal)
    }
    return this.#begun.some(({ before }) => before !== '')
  }

  /** Runs the `after` hooks to undo what `before` did, even after a failure. Idempotent. */
  async after(): Promise<void> {
    const errors: unknown[] = []
    // One service's failing hook must not leave the database of another service locked.
    for (let hook = this.#begun.pop(); hook !== undefined; hook = this.#begun.pop())
      await this.#run(hook.containerId, hook.after, AFTER_HOOK_TIMEOUT_MS).catch((error: unknown) => errors.push(error))
    if (errors.length > 0) throw errors[0]
  }

  async #run(containerId: string, command: string, limitMs: number, signal?: AbortSignal): Promise<void> {
    if (command === '') return
    const limit = new AbortController()
    const timer = this.#host.clock.after(limitMs, () =>
      limit.abort(new ShoalError('deadline-exceeded', 'hook-failed', `a hook took longer than ${limitMs / 1000} s`)),
    )
    try {
      await this.#host.runHook(containerId, command, AbortSignal.any([limit.signal, signal ?? []].flat()))
    } finally {
      timer.cancel()
    }
  }
}
