import type { Kernel } from '../../../../agent/kernel/kernel.ts'
import type { VolumeFiles } from '../../../../agent/engine/volume/volume-files.ts'
import type { VolumeHost } from '../../../../src/features/volumes/node/volume-host.ts'
import { VolumeManager } from '../../../../src/features/volumes/node/volume-manager.ts'
import { ShoalError } from '../../../../src/base/errors.ts'
import { KeyedMutex } from '../../../../src/base/async/keyed-mutex.ts'
import type { SimRepository } from '../backups/sim-repository.ts'
import { behaviourOf } from '../behaviour.ts'
import type { TaskHooks } from '../feature.ts'
import type { Daemon, Host } from '../host.ts'
import { taskImageOf } from '../services.ts'
import type { World } from '../world.ts'
import { MemoryDisk, VOLUMES_FOLDER, type Stored } from './memory-disk.ts'
import { mountsOf } from './mounts.ts'
import { simCarrier, type Offers } from './sim-carrier.ts'
import { partOf, SimEngine } from './sim-engine.ts'
import { SimFence } from './sim-fence.ts'

/** From the admission of a container to its start. */
const START_MS_MAX = 500

export interface NodeEvents {
  readonly onLoss: (lost: Stored) => void
  /** The node begins to ask whether the task may start. */
  readonly onAdmit: (taskId: string) => void
  /** Lets the running containers write. */
  readonly write: () => void
  readonly repository: SimRepository
}

/** A host's side of volumes: the real VolumeManager, with a simulated disk, engine, watchdog, rsync and restic. */
export class VolumeNode {
  readonly disk: MemoryDisk
  readonly #host: Host
  readonly #fence: SimFence
  readonly #offers: Offers
  readonly #events: NodeEvents
  #engine: SimEngine | undefined

  constructor(world: World, host: Host, offers: Offers, events: NodeEvents) {
    this.disk = new MemoryDisk(world.dice, events.onLoss)
    this.#host = host
    this.#fence = new SimFence(world, host)
    this.#offers = offers
    this.#events = events
  }

  /** @throws ShoalError while the daemon does not answer */
  get engine(): SimEngine {
    const { daemon, manager, name } = this.#host
    if (this.#engine === undefined || daemon === undefined || manager.time.isStopped)
      throw new ShoalError('unavailable', 'no-session', `the daemon on ${name} does not answer`)
    return this.#engine
  }

  cutPower(): void {
    this.disk.cutPower()
    for (const id of this.#fence.containerIds()) this.#fence.delete(id)
  }

  /** The hooks take the steps of ContainerController. */
  start(daemon: Daemon): TaskHooks {
    const files = this.disk.filesFor(daemon.clock)
    const engine = new SimEngine(daemon, files)
    const carrier = simCarrier({ daemon, disk: this.disk, write: this.#events.write }, this.#offers)
    const keeper = new VolumeManager(
      volumeHostOf(daemon, engine, files),
      this.#fence,
      carrier,
      this.#events.repository.openFor(daemon, this.disk, this.#events.write),
    )
    const started = engine.open().then(() => keeper.start())
    const starts = new KeyedMutex()
    this.#engine = engine
    return {
      prepare: async (task, signal) => {
        await started
        if (task.volumes !== undefined) await keeper.prepare(task, () => ({}), signal)
        for (const { name } of mountsOf(task)) await engine.create(name, {})
      },
      admit: async (task, _container, signal) => {
        if (task.volumes === undefined) return
        await started
        await starts.run([task.slot, ...task.volumes.ids].join(), async () => {
          this.#events.onAdmit(task.id)
          await keeper.admit(task, task.id, signal)
          await daemon.clock.sleep(daemon.world.dice.wide(10, START_MS_MAX))
        })
      },
    }
  }
}

function volumeHostOf(
  { world, host, agent, clock, logger }: Daemon,
  engine: SimEngine,
  files: VolumeFiles,
): VolumeHost {
  return partOf<VolumeHost>({
    ...{ nodeId: host.name, hostname: host.name, volumesFolder: VOLUMES_FOLDER, runFolder: '/run' },
    ...{ engine: engine.api, files, clock, logger, random: world.sim.random },
    kernel: partOf<Kernel>({
      mounts: partOf<Kernel['mounts']>({ under: () => [], sync: path => files.syncFolder(path) }),
      processes: partOf<Kernel['processes']>({
        // The only program is the `rm` of TreeStore.
        run: async argv => {
          for (const path of argv.slice(argv.indexOf('--') + 1)) files.remove(path)
          return partOf({})
        },
      }),
    }),
    leader: partOf<VolumeHost['leader']>({
      call: (method, request, options) => agent.call(method, request, options),
      stream: (method, request, signal) => agent.stream(method, request, signal),
    }),
    prepareFor: async task => {
      if (behaviourOf(taskImageOf(task)).kind === 'missing') throw new Error('its image cannot be pulled')
    },
  })
}
