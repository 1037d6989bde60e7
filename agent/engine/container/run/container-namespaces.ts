import type { ContainerConfig } from '../../../../src/api/engine/engine-json.ts'
import { ShoalError } from '../../../../src/base/errors.ts'
import type { IdMapping } from '../../../kernel/id-mapping.ts'
import type { HeldPath, KernelProcesses } from '../../../kernel/kernel.ts'
import type { ContainerNetworks, ContainerSandbox } from '../../../network/container-networks.ts'
import { isUp, type ContainerRecord } from '../record/container-record.ts'
import type { ContainerTable } from '../record/container-table.ts'
import type { Container } from '../record/container.ts'
import { networkedContainer } from '../record/networked-container.ts'
import type { ContainerRoots } from './container-roots.ts'

export interface ContainerNamespacesOptions {
  readonly table: ContainerTable
  readonly networks: ContainerNetworks
  readonly roots: ContainerRoots
  readonly processes: KernelProcesses
}

export type HeldUserNamespace = HeldPath & { readonly ids: IdMapping }

/** Network and user namespaces of containers: their own, another container's or the host's. */
export class ContainerNamespaces {
  readonly #options: ContainerNamespacesOptions

  constructor(options: ContainerNamespacesOptions) {
    this.#options = options
  }

  /** Connects a starting container to its networks. */
  async attach(container: Container): Promise<ContainerSandbox> {
    const { networks, roots } = this.#options
    const owner = networkOwner(this.#options.table, container)
    if (owner !== container) return this.#joinNetworkOf(container, owner)
    const mapped = roots.mapped(container.record)
    return networks.attach(
      networkedContainer(container.record),
      mapped === undefined ? undefined : { ids: mapped.ids, ...this.#joinedUserns(container.record) },
    )
  }

  /**
   * The configuration with the effective host name. A container that joins another one's network also gets its host
   * name, as in Docker.
   */
  named(container: Container): ContainerConfig {
    const { config } = container.record
    const owner = networkOwner(this.#options.table, container)
    if (owner === container) return config
    const { Hostname = '', Domainname = '' } = owner.record.config
    return { ...config, Hostname, Domainname }
  }

  detach({ id }: Container): Promise<void> {
    return this.#options.networks.detach(id)
  }

  /** The user namespace that owns the network namespace; undefined for the host's. The caller closes it. */
  userNamespace(
    record: Pick<ContainerRecord, 'name' | 'hostConfig'>,
    { netnsPath }: ContainerSandbox,
  ): HeldUserNamespace | undefined {
    const mapped = this.#options.roots.mapped(record)
    if (mapped === undefined) return undefined
    // Without networking, the runtime creates both namespaces.
    if (netnsPath === '') return { path: '', close: () => undefined, ids: mapped.ids }
    const held = netnsPath === undefined ? undefined : this.#options.processes.userNamespaceOf(netnsPath)
    if (held === undefined)
      throw new ShoalError(
        'failed-precondition',
        'userns-conflict',
        `container ${record.name} cannot share the network of one without a user namespace of its own: give it ` +
          '--userns=host too',
      )
    return { path: held.path, close: () => held.close(), ids: mapped.ids }
  }

  /** A container that joins a PID or IPC namespace must join the user namespace that owns it. */
  #joinedUserns({ hostConfig }: ContainerRecord): { readonly join?: string } {
    const mode = [hostConfig.PidMode ?? '', hostConfig.IpcMode ?? ''].find(each => each.startsWith('container:'))
    if (mode === undefined) return {}
    return { join: `/proc/${runningPid(this.#options.table, mode.slice('container:'.length))}/ns/user` }
  }

  async #joinNetworkOf(container: Container, owner: Container): Promise<ContainerSandbox> {
    const networkedOwner = networkedContainer(owner.record)
    const isHost = networkedOwner.mode === 'host'
    const sandbox = await this.#options.networks.attach(
      isHost ? networkedOwner : { ...networkedContainer(container.record), mode: `container:${owner.id}` },
    )
    return { ...sandbox, endpoints: {} }
  }
}

/** The container that owns the network namespace, found by following `container:` modes. */
export function networkOwner(table: ContainerTable, container: Container): Container {
  let owner = container
  const visited = new Set<Container>()
  for (;;) {
    visited.add(owner)
    const mode = owner.record.hostConfig.NetworkMode ?? ''
    if (!mode.startsWith('container:')) return owner
    owner = table.get(mode.slice('container:'.length))
    if (visited.has(owner)) throw new ShoalError('invalid-argument', 'invalid-config', 'cannot join own network')
    if (!isUp(owner.state))
      throw new ShoalError(
        'conflict',
        'not-running',
        `cannot join network namespace of a non running container: container ${owner.record.name} is ` +
          `${owner.state.status}`,
      )
  }
}

/**
 * The pid of another container, for joining its namespaces.
 * @throws `not-running` (conflict)
 */
export function runningPid(table: ContainerTable, ref: string): number {
  const other = table.get(ref)
  if (!isUp(other.state))
    throw new ShoalError(
      'conflict',
      'not-running',
      `failed to join PID namespace: container ${other.id} is not running`,
    )
  return other.state.pid
}
