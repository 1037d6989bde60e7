import type { Transport, Receiver } from '../../../../src/features/volumes/node/transfer/transport.ts'
import type { TreeReceiverOptions } from '../../../../src/features/volumes/node/transfer/tree-receiver.ts'
import { transferFailedError } from '../../../../src/features/volumes/node/transfer/source.ts'
import { dataEpoch } from '../../../../src/api/swarm/volume/data-epoch.ts'
import { volumeName } from '../../../../src/api/swarm/volume/volume-labels.ts'
import { abortable } from '../../../../src/base/async/abort.ts'
import type { Container } from '../container.ts'
import type { Daemon } from '../host.ts'
import type { Content } from './content.ts'
import { dataFolder, type MemoryDisk } from './memory-disk.ts'
import { containersWith } from './mounts.ts'

const CATCH_UP_MS_MAX = 20_000
const LAST_PASS_MS_MAX = 2_000
/** As in LocalSource: the time for a container to end whose task the managers already count as stopped. */
const STOP_WAIT_MS = 60_000
const STOP_POLL_MS = 500

/** One end of transfers. */
export interface Side {
  readonly daemon: Daemon
  readonly disk: MemoryDisk
  /** Lets the running containers write. */
  readonly write: () => void
}

/** By transfer id: the sources that listen. */
export type Offers = Map<string, Side & { readonly isMove: boolean }>

/** Stands for rsync and its connections: takes the steps of LocalSource and Replica, and copies a content at once. */
export function simCarrier(side: Side, offers: Offers): Transport {
  return {
    require: async () => {},
    offer: async ({ purpose, signal }, { id }, onReady) => {
      offers.set(id, { ...side, isMove: purpose === 'move' })
      try {
        await onReady(side.daemon.host.name)
        await abortable(new Promise(() => {}), signal)
      } finally {
        offers.delete(id)
      }
    },
    receiver: options => new SimReceiver(side, offers, options),
  }
}

class SimReceiver implements Receiver {
  readonly bytes = {}
  readonly progress = { pass: 1, bytes: 0, totalBytes: 0, bytesPerSecond: 0 }
  readonly #side: Side
  readonly #offers: Offers
  readonly #options: Omit<TreeReceiverOptions, 'source'>
  #sinceMs = 0

  constructor(side: Side, offers: Offers, options: Omit<TreeReceiverOptions, 'source'>) {
    this.#side = side
    this.#offers = offers
    this.#options = options
  }

  async catchUp(): Promise<void> {
    const { host, trees, volumes, treeId } = this.#options
    this.#sinceMs = this.#source().daemon.clock.nowMs()
    for (const volume of volumes) {
      await trees.remove(volume.id, treeId)
      await trees.takeSpare(volume.id, dataEpoch(volume), treeId)
      host.files.remove(trees.dataOf(volume.id, treeId))
      await trees.open(volume.id, treeId)
    }
    await this.#pass(CATCH_UP_MS_MAX)
  }

  async finish(): Promise<number> {
    const { host, trees, volumes, treeId, signal } = this.#options
    for (let waitedMs = 0; this.#source().isMove && this.#users().length > 0; waitedMs += STOP_POLL_MS) {
      if (waitedMs >= STOP_WAIT_MS) throw transferFailedError('a container still uses it')
      await host.clock.sleep(STOP_POLL_MS, signal)
    }
    const [source, held, heldAtMs] = [this.#source(), this.#users(), host.clock.monotonicMs()]
    const copies = new Map<string, Content | undefined>(
      volumes.map(volume => [volume.id, source.disk.contentIn(dataFolder(volumeName(volume)))?.copy()]),
    )
    // So a copy of a running service always lacks a write.
    source.write()
    await this.#pass(LAST_PASS_MS_MAX)
    if (this.#users().some(user => !held.includes(user)))
      throw transferFailedError('a container started during the last pass')
    for (const [id, content] of copies) if (content) this.#side.disk.put(trees.dataOf(id, treeId), content)
    return host.clock.monotonicMs() - heldAtMs
  }

  async complete(): Promise<void> {
    const { host, trees, volumes, treeId } = this.#options
    for (const volume of volumes)
      await trees.complete(volume.id, treeId, {
        copyOf: { name: volumeName(volume), nodeId: host.nodeId },
        source: { epoch: dataEpoch(volume), sinceMs: this.#sinceMs },
      })
  }

  async #pass(msMax: number): Promise<void> {
    const { clock, world } = this.#side.daemon
    await clock.sleep(world.dice.wide(50, msMax), this.#options.signal)
    this.#source()
  }

  #users(): readonly Container[] {
    const { host } = this.#source().daemon
    const all = this.#options.volumes.flatMap(volume => containersWith(host, volumeName(volume)))
    return all.filter(({ isRunning }) => isRunning)
  }

  /** @throws if it does not answer */
  #source(): NonNullable<ReturnType<Offers['get']>> {
    const offer = this.#offers.get(this.#options.treeId)
    if (offer === undefined) throw transferFailedError('the source does not listen')
    const { host, world } = offer.daemon
    const isCut = world.sim.faults.isCut(host.name, this.#side.daemon.host.name)
    if (host.daemon !== offer.daemon || host.manager.time.isStopped || isCut)
      throw transferFailedError('the source does not answer')
    return offer
  }
}
