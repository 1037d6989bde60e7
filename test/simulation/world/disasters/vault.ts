import { make } from '../../../../src/api/codec/codec.ts'
import { CLUSTER_BACKUPS_RPC } from '../../../../src/api/generated/methods.ts'
import type { Task, Volume } from '../../../../src/api/generated/objects.ts'
import { Limiter } from '../../../../src/base/async/limiter.ts'
import { poll } from '../../../../src/base/async/poll.ts'
import { streamOf, type RpcMethod } from '../../../../src/base/rpc.ts'
import { CLUSTER_SETTINGS, serveRepository } from '../backups/repository-calls.ts'
import type { Observer, TaskHooks } from '../feature.ts'
import type { Daemon, Host } from '../host.ts'
import type { Container } from '../container.ts'
import { Content } from '../volumes/content.ts'
import { VOLUMES } from '../volumes/feature.ts'
import { ALERTS } from '../status/feature.ts'
import { contentOf } from '../stack-file.ts'
import { dataFolder } from '../volumes/memory-disk.ts'
import { World } from '../world.ts'

export const VAULT = 'vault'
export const VAULT_DATA = 'vault_data'
const VAULT_DB = 'vault_db'
const WAIT_MS = 600_000

/** A stack with one database, and the data that the database must find. */
export class Vault implements Observer {
  /** One operator deals with one disaster at a time. */
  readonly turns = new Limiter(1)
  /** The data that the operator has asked for. Otherwise the database must start on its latest write. */
  expected: Content | undefined
  readonly #world: World
  readonly #isUsed: boolean

  constructor(world: World) {
    this.#world = world
    this.#isUsed = world.mentions('"kind":"disaster"')
  }

  get volume(): Volume {
    return this.#world.view.volumesNamed(VAULT_DATA)[0] ?? make('Volume', {})
  }

  async setUp(): Promise<void> {
    if (!this.#isUsed) return
    const world = this.#world
    const labels = { 'shoal.volume.single-writer': 'true', 'shoal.volume.copies': '1', 'shoal.volume.every': '30s' }
    const content = contentOf({
      name: VAULT,
      data: '',
      services: [{ name: 'db', image: 'app:0', volumes: [{ name: VAULT_DATA }], labels }],
    })
    world.observerOf(ALERTS).noteCause()
    await world.control().deployStack(make('ChangeStackRequest', { name: VAULT, content }))
    await this.ask(
      CLUSTER_BACKUPS_RPC.enable,
      make('EnableBackupsRequest', { settings: CLUSTER_SETTINGS, schedule: '0 0 29 2 *', testSchedule: 'never' }),
    )
  }

  onDaemon(daemon: Daemon): TaskHooks | undefined {
    if (!this.#isUsed) return undefined
    serveRepository(daemon, this.#world.observerOf(VOLUMES).repository)
    return { admit: async task => this.#onStart(daemon.host, task) }
  }

  async cleanUp(): Promise<void> {
    if (this.#isUsed) await this.#world.call(CLUSTER_BACKUPS_RPC.disable, {})
  }

  /** Calls a method that streams one answer. */
  async ask<Req, Res>(method: RpcMethod<Req, Res>, request: Req): Promise<void> {
    for await (const _ of this.#world.stream(method, streamOf(request), new AbortController().signal));
  }

  async until(what: string, isTrue: () => unknown): Promise<void> {
    const isReached = await poll(() => Boolean(isTrue()), {
      clock: this.#world.clock,
      intervalMs: 500,
      timeoutMs: WAIT_MS,
    })
    if (isReached !== true) this.violate(`ten minutes pass, and not: ${what}`)
  }

  /** Waits until the database serves from its volume's node, and all nodes are ready. */
  async untilWell(): Promise<void> {
    const world = this.#world
    const serves = ({ task, state, host }: Container): boolean =>
      task.serviceAnnotations?.name === VAULT_DB &&
      state === 'healthy' &&
      host.name === this.volume.nodeId &&
      world.view.get('task', task.id)?.desiredState === 'running'
    await this.until(
      'the database runs on the expected data',
      () =>
        this.expected === undefined &&
        this.volume.move === undefined &&
        world.containers.some(serves) &&
        world.leader !== undefined &&
        world.view.list('node').every(({ status }) => status?.state === 'ready'),
    )
  }

  violate(message: string): void {
    this.#world.violate('BackupsRestore', message)
  }

  #onStart(host: Host, task: Task): void {
    if (task.serviceAnnotations?.name !== VAULT_DB) return
    const found = this.#world.observerOf(VOLUMES).nodeOf(host.name)?.disk.contentIn(dataFolder(VAULT_DATA))
    const isFirst = this.#world.containers.every(({ task: other }) => other.serviceAnnotations?.name !== VAULT_DB)
    if (found !== undefined && found.title === this.expected?.title) this.expected = undefined
    else if (!isFirst && found?.isNewest !== true)
      this.violate(`the database starts on ${host.name} with ${found?.title ?? 'nothing'}, which nobody has asked for`)
  }
}
