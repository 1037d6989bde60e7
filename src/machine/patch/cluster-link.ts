import type { Answer, Path } from '../../api/engine/answers.ts'
import type { ApiClient } from '../../client/api-client.ts'
import { NODE_LIMIT_MS, connectToManager } from '../cluster.ts'
import type { KnownMachine } from '../known-machines.ts'
import { waitFor, type MachineDeps } from '../machine-deps.ts'
import type { SshHost } from '../ssh/ssh-host.ts'

/** The API of a cluster whose managers reboot: after a failure it logs in again, to any manager that answers. */
export class ClusterLink implements AsyncDisposable {
  readonly #cluster: string
  readonly #deps: MachineDeps
  #members: readonly KnownMachine[]
  #host: SshHost | undefined

  private constructor(cluster: string, members: readonly KnownMachine[], host: SshHost, deps: MachineDeps) {
    this.#cluster = cluster
    this.#members = members
    this.#host = host
    this.#deps = deps
  }

  /** @throws ShoalError `machine-problems` if no manager answers */
  static async open(cluster: string, members: readonly KnownMachine[], deps: MachineDeps): Promise<ClusterLink> {
    return new ClusterLink(cluster, members, await connectToManager(cluster, members, deps), deps)
  }

  /** Makes one attempt. A failure closes the connection, so that the next attempt reconnects. */
  async try<T>(call: (api: ApiClient) => Promise<T>): Promise<T> {
    this.#host ??= await connectToManager(this.#cluster, this.#members, this.#deps)
    try {
      return await call(this.#host.api())
    } catch (error) {
      await this[Symbol.asyncDispose]()
      throw error
    }
  }

  /** Repeats the call until it returns a value. @throws ShoalError `machine-timeout` */
  async until<T>(what: string, probe: (api: ApiClient) => Promise<T | undefined>, limitMs = NODE_LIMIT_MS): Promise<T> {
    return waitFor(what, limitMs, this.#deps, async () => this.try(probe))
  }

  async get<P extends string>(
    path: Path<'GET', P>,
    query?: Readonly<Record<string, string>>,
  ): Promise<Answer<'GET', P>> {
    return this.until('a manager to answer', async api => api.get<P>(path, query))
  }

  /** Disconnects, and tries this machine last among the managers from now on, because it is about to reboot. */
  async avoid({ Name }: KnownMachine): Promise<void> {
    const isAvoided = (member: KnownMachine): number => Number(member.Name === Name)
    const isWorker = (member: KnownMachine): number => Number(member.Role !== 'manager')
    this.#members = this.#members.toSorted((a, b) => isWorker(a) - isWorker(b) || isAvoided(a) - isAvoided(b))
    await this[Symbol.asyncDispose]()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#host?.[Symbol.asyncDispose]()
    this.#host = undefined
  }
}
