import { KeptVolumes } from '../../../../agent/engine/volume/kept-volumes.ts'
import type { VolumeFiles } from '../../../../agent/engine/volume/volume-files.ts'
import type { VolumeRecord } from '../../../../agent/engine/volume/volume-records.ts'
import type { VolumeHost } from '../../../../src/features/volumes/node/volume-host.ts'
import type { ContainerInspectResponse } from '../../../../src/api/engine/engine-json.ts'
import { ShoalError } from '../../../../src/base/errors.ts'
import { KeyedMutex } from '../../../../src/base/async/keyed-mutex.ts'
import type { Container } from '../container.ts'
import type { Daemon } from '../host.ts'
import { dataFolder, VOLUMES_FOLDER } from './memory-disk.ts'
import { containersWith, mountsOf } from './mounts.ts'

type Engine = VolumeHost['engine']

/** An object of which the code under test uses only these members. */
export function partOf<T>(part: Partial<T>): T {
  return part as T
}

/** Takes the steps of agent/engine/volume/local-volumes.ts for plain volumes, with the real KeptVolumes. */
export class SimEngine {
  readonly #daemon: Daemon
  readonly #files: VolumeFiles
  readonly #kept: KeptVolumes
  readonly #records = new Map<string, VolumeRecord>()
  readonly #watchers = new Set<() => void>()
  readonly #locks = new KeyedMutex()
  readonly #events: Pick<Engine['eventLog'], 'publish'> = {
    publish: (_type, action, name) => {
      this.#daemon.world.log(`  volume ${name} on ${this.#daemon.host.name}: ${action}`)
      this.#daemon.world.count(`volume: ${action}`)
    },
  }

  constructor(daemon: Daemon, files: VolumeFiles) {
    this.#daemon = daemon
    this.#files = files
    this.#kept = new KeptVolumes({
      ...{ root: VOLUMES_FOLDER, files, events: this.#events, clock: daemon.clock, logger: daemon.logger },
      index: { find: name => this.#records.get(name), save: record => this.#save(record) },
      create: (name, labels) => this.create(name, labels),
      remove: (name, despite) => this.remove(name, despite),
    })
  }

  get names(): readonly string[] {
    return [...this.#records.keys()]
  }

  /** What the VolumeManager uses of an engine. */
  get api(): Engine {
    const { host } = this.#daemon
    return partOf<Engine>({
      keptVolumes: this.#kept,
      eventLog: partOf<Engine['eventLog']>(this.#events),
      disks: { findMissing: async () => undefined, require: async () => undefined },
      volumeIndex: {
        generation: 0,
        refresh: async () => undefined,
        all: () => [...this.#records.values()],
        find: name => this.#records.get(name),
        watch: callback => {
          this.#watchers.add(callback)
          return { [Symbol.dispose]: () => void this.#watchers.delete(callback) }
        },
      },
      volumes: partOf<Engine['volumes']>({
        create: ({ Name = '', Labels }) => this.create(Name, Labels ?? {}).then(() => partOf({})),
      }),
      containers: partOf<Engine['containers']>({
        list: async ({ filters = {} } = {}) =>
          [...new Set(filters['volume']?.flatMap(name => containersWith(host, name)))]
            .filter(({ state, isRunning }) => (filters['status'] === undefined ? isRunning : state === 'exited'))
            .map(summaryOf),
        inspect: async id => inspectionOf(host.containers.get(id)),
        kill: async id => host.containers.get(id)?.exit(137),
      }),
    })
  }

  async open(): Promise<void> {
    for (const name of await this.#files.foldersIn(VOLUMES_FOLDER)) {
      const record = await this.#files.readJson<VolumeRecord>(recordPath(name))
      if (record !== undefined) this.#records.set(name, record)
    }
  }

  async create(name: string, labels: Readonly<Record<string, string>>): Promise<void> {
    await this.#locks.run(name, async () => {
      if (this.#records.has(name)) return
      await this.#files.makeFolder(dataFolder(name), 0o755)
      await this.#save({ name, labels, createdAt: '', options: null, anonymous: false })
    })
  }

  /** @param onAccepted is called before anything changes */
  async remove(name: string, despite: readonly string[] = [], onAccepted?: () => void): Promise<void> {
    await this.#locks.run(name, async () => {
      if (!this.#records.has(name)) return
      if (containersWith(this.#daemon.host, name).some(({ task }) => !despite.includes(task.id)))
        throw new ShoalError('conflict', 'volume-in-use', `remove ${name}: volume is in use`)
      onAccepted?.()
      const data = dataFolder(name)
      if (this.#kept.isMarked(name) && !(await this.#files.isEmpty(data)))
        await this.#kept.setAside({ name, suffix: 'removed', data, isForGood: false })
      await this.#removeNow(name)
    })
  }

  async prune(): Promise<void> {
    const isUnused = (name: string): boolean => containersWith(this.#daemon.host, name).length === 0
    const unused = [...this.#records.values()].filter(({ name }) => isUnused(name))
    const kept = await this.#kept.among(unused)
    for (const { name } of unused.filter(each => !kept.has(each.name)))
      await this.#locks.run(name, async () => {
        if (this.#records.has(name) && isUnused(name) && !this.#kept.isMarked(name)) await this.#removeNow(name)
      })
  }

  async #save(record: VolumeRecord): Promise<void> {
    await this.#files.writeJson(recordPath(record.name), record)
    this.#records.set(record.name, record)
    for (const watcher of this.#watchers) watcher()
  }

  async #removeNow(name: string): Promise<void> {
    this.#events.publish('volume', 'destroy', name, {})
    this.#files.remove(`${VOLUMES_FOLDER}/${name}`)
    this.#records.delete(name)
    for (const watcher of this.#watchers) watcher()
    await this.#files.syncFolder(VOLUMES_FOLDER)
  }
}

function recordPath(name: string): string {
  return `${VOLUMES_FOLDER}/${name}/volume.json`
}

function summaryOf({ task, image, name }: Container) {
  const service = task.serviceAnnotations?.name ?? ''
  return {
    ...{ Id: task.id, Names: [name], ImageID: image },
    Labels: { 'com.docker.swarm.task.id': task.id, 'com.docker.swarm.service.name': service },
    Mounts: mountsOf(task).map(mount => ({ Name: mount.name, RW: !mount.isReadOnly })),
  }
}

function inspectionOf(container: Container | undefined): ContainerInspectResponse {
  if (container === undefined) throw new ShoalError('not-found', 'no-such-container', 'No such container')
  const Status = container.isRunning ? 'running' : container.state === 'created' ? 'created' : 'exited'
  return { Image: container.image, Mounts: summaryOf(container).Mounts, State: { Status } }
}
