import { statfs } from 'node:fs/promises'
import type { SentFiles } from '../../../../api/engine/sent-files.ts'
import type { Volume } from '../../../../api/generated/objects.ts'
import type { TransferProgress } from '../../../../api/generated/volumes.ts'
import { dataEpoch } from '../../../../api/swarm/volume/data-epoch.ts'
import { volumeName } from '../../../../api/swarm/volume/volume-labels.ts'
import { humanSize } from '../../../../base/human-size.ts'
import type { TreeStore } from '../tree-store.ts'
import type { VolumeHost } from '../volume-host.ts'
import { FreezeExpiredError, transferFailedError, type TransferSource, type VolumeStats } from './source.ts'
import { TreePuller, type VolumePart } from './tree-puller.ts'

/** Sync passes repeat until a pass is this short, or stops getting shorter. The final pass will take about as long. */
const CAUGHT_UP_PASS_MS = 2_000
const PASSES_MAX = 6

export interface TreeReceiverOptions {
  readonly host: VolumeHost
  readonly trees: TreeStore
  readonly source: TransferSource
  readonly volumes: readonly Volume[]
  /** By volume id. A volume without one is copied as a whole. */
  readonly parts?: ReadonlyMap<string, VolumePart>
  readonly treeId: string
  readonly onBytes?: (count: number) => void
  readonly signal: AbortSignal
}

/**
 * The receiving side of a transfer. Builds a point-in-time copy of the source's volumes: several sync passes while the
 * containers run, then a final pass while they are frozen or stopped.
 */
export class TreeReceiver {
  readonly #options: TreeReceiverOptions
  readonly #pullers: TreePuller[] = []
  #facts: Readonly<Record<string, VolumeStats>> = {}
  /** By volume id. Read before the files, since `shoal up` can cope with a record that is older than they are. */
  readonly #sent = new Map<string, SentFiles | undefined>()
  /** The received data includes every change before this time, by the source's clock. */
  #sinceMs = 0
  #pass = { number: 0, bytes: 0, startedAtMs: 0 }

  constructor(options: TreeReceiverOptions) {
    this.#options = options
  }

  /** Size of the data, by volume id. */
  get bytes(): Readonly<Record<string, number>> {
    return Object.fromEntries(Object.entries(this.#facts).map(([id, { bytes }]) => [id, bytes]))
  }

  get progress(): TransferProgress {
    const { number, bytes, startedAtMs } = this.#pass
    const seconds = Math.max(this.#options.host.clock.monotonicMs() - startedAtMs, 1) / 1000
    const totalBytes = Object.values(this.bytes).reduce((sum, each) => sum + each, 0)
    return { pass: number, bytes, totalBytes, bytesPerSecond: Math.round(bytes / seconds) }
  }

  /** Runs sync passes while the tasks keep running, until few changes are left. */
  async catchUp(): Promise<void> {
    const { source } = this.#options
    const [facts, stampMs] = await Promise.all([source.describe(), source.stamp()])
    this.#facts = facts
    for (const { id } of this.#options.volumes) this.#sent.set(id, await source.sent(id))
    await this.#open()
    let lastMs = await this.#runPass(puller => puller.first())
    this.#sinceMs = stampMs
    for (let isShorter = true; isShorter && lastMs > CAUGHT_UP_PASS_MS && this.#pass.number < PASSES_MAX;) {
      const tookMs = await this.#livePass()
      isShorter = tookMs < lastMs * 0.8
      lastMs = tookMs
    }
    // Sync again after the `before` hook, so that a dump it wrote is copied before the containers are frozen.
    if (await source.before()) await this.#livePass()
  }

  /**
   * Runs the final sync pass while the source's containers are frozen or stopped.
   * @param isLive freezing is disabled for the volume, so files may still change
   * @returns the age of the snapshot in milliseconds
   */
  async finish(isLive: boolean): Promise<number> {
    const { source } = this.#options
    await source.hold(this.#sinceMs)
    this.#beginPass()
    for (const puller of this.#pullers)
      await puller.changes(this.#sinceMs, isLive).catch((error: unknown) => this.#fail(error))
    return source.release()
  }

  /** Flushes the trees and marks them as complete. */
  async complete(): Promise<void> {
    const { host, trees, volumes, treeId } = this.#options
    for (const volume of volumes)
      await trees.complete(volume.id, treeId, {
        copyOf: { name: volumeName(volume), nodeId: host.nodeId },
        labels: this.#facts[volume.id]?.labels ?? {},
        sent: this.#sent.get(volume.id),
        source: { epoch: dataEpoch(volume), sinceMs: this.#sinceMs },
      })
  }

  /**
   * Throws the error of a failed final pass. Prefers a freeze timeout, which explains why files changed in the pass.
   */
  async #fail(error: unknown): Promise<never> {
    const reason = await this.#options.source.release().then(
      () => error,
      (released: unknown) => released,
    )
    throw reason instanceof FreezeExpiredError ? reason : error
  }

  async #open(): Promise<void> {
    const { host, trees, source, volumes, parts, treeId, signal } = this.#options
    const onBytes = (count: number): void => {
      this.#pass.bytes += count
      this.#options.onBytes?.(count)
    }
    let neededBytes = 0
    for (const volume of volumes) {
      const facts = this.#facts[volume.id]
      if (facts === undefined) throw transferFailedError('the source does not have all volumes of the transfer')
      const part = parts?.get(volume.id)
      const copy = part ? undefined : volume.copies.find(({ nodeId }) => nodeId === host.nodeId)
      const metadata = copy === undefined ? undefined : await trees.metadataOf(volume.id, copy.treeId)
      // A copy from another epoch was timed by another node's ctimes, so in that case all files are compared.
      const sinceMs = metadata?.source?.epoch === dataEpoch(volume) ? metadata.source.sinceMs : 0
      neededBytes += facts.bytes - (copy !== undefined && metadata !== undefined ? copy.bytes : 0)
      await trees.remove(volume.id, treeId)
      const spareSinceMs = sinceMs > 0 ? await trees.takeSpare(volume.id, dataEpoch(volume), treeId) : undefined
      const basis = copy && metadata && { folder: trees.dataOf(volume.id, copy.treeId), sinceMs, spareSinceMs }
      const into = await trees.open(volume.id, treeId)
      this.#pullers.push(
        new TreePuller({ host, source, volumeId: volume.id, facts, part, into, basis, onBytes, signal }),
      )
    }
    const { bfree, bsize } = await statfs(host.volumesFolder)
    if (bfree * bsize < neededBytes)
      throw transferFailedError(
        `the disk has ${humanSize(bfree * bsize, 3)} free, and the data needs ${humanSize(neededBytes, 3)}`,
      )
  }

  async #livePass(): Promise<number> {
    const stampMs = await this.#options.source.stamp()
    const tookMs = await this.#runPass(puller => puller.changes(this.#sinceMs, true))
    this.#sinceMs = stampMs
    return tookMs
  }

  /** Runs a pass and flushes it, so that the last flush has little to do. @returns its duration */
  async #runPass(pull: (puller: TreePuller) => Promise<void>): Promise<number> {
    const { clock, kernel, volumesFolder } = this.#options.host
    this.#beginPass()
    for (const puller of this.#pullers) await pull(puller)
    await (this.#options.source.flush?.() ?? kernel.mounts.sync(volumesFolder))
    return clock.monotonicMs() - this.#pass.startedAtMs
  }

  #beginPass(): void {
    this.#pass = { number: this.#pass.number + 1, bytes: 0, startedAtMs: this.#options.host.clock.monotonicMs() }
  }
}
