import type { StoreView } from '../../../../manager/store/object-store.ts'
import type { Task } from '../../../../src/api/generated/objects.ts'
import { isTaskLive, isTaskServing, occupiesSlot } from '../../../../src/api/swarm/task-state.ts'
import { isGoodImage } from '../behaviour.ts'
import type { Container, ContainerEvent } from '../container.ts'
import { isExcused } from '../excuses.ts'
import type { Commit, Observer } from '../feature.ts'
import { nameOf, taskImageOf } from '../services.ts'
import type { World } from '../world.ts'

/** Checks that addresses, ports and host names have one owner, and that the balancers name the tasks that serve. */
export class NetworkObserver implements Observer {
  readonly #world: World

  constructor(world: World) {
    this.#world = world
  }

  onCommit({ view, changes }: Commit): void {
    if (!changes.some(({ kind }) => kind === 'service' || kind === 'node')) return
    const owners = new Map<string, string>()
    for (const [what, owner] of claimsIn(view)) {
      if ((owners.get(what) ?? owner) !== owner) this.#violate(what, owners.get(what), owner)
      owners.set(what, owner)
    }
  }

  onContainer(container: Container, event: ContainerEvent): void {
    if (event === 'started') this.#checkAddresses(container)
    if (event !== 'stopping' || container.servedMs === undefined) return
    // The reboot is one of the host's outages, and another has kept it from telling the leader.
    const isUnannounced =
      this.#world.outagesOf(container.host) > 1 &&
      this.#world.view.get('task', container.task.id)?.desiredState === 'running'
    if (isExcused('KeepsServing', { 'it cannot announce a shutdown': isUnannounced })) return
    const connected = this.#world.hosts.filter(
      host =>
        !isExcused('KeepsServing', {
          "A disconnected node's load balancers are not updated": this.#world.mayBeDisconnected(host),
        }),
    )
    const host = connected.find(({ daemon }) =>
      daemon?.executor.tables.some(({ endpoints }) =>
        endpoints.some(({ taskId, ready }) => ready && taskId === container.task.id),
      ),
    )
    if (host !== undefined)
      this.#world.violate('KeepsServing', `${container.name} is stopped while ${host.name} sends clients to it`)
  }

  /** Each node's balancers name exactly the tasks that serve. Those of bad versions may be coming or going. */
  atRest(): void {
    const { view, hosts } = this.#world
    for (const { name, daemon } of hosts)
      for (const { networkId, services } of daemon?.executor.tables ?? [])
        for (const { serviceId, backends, name: service } of services) {
          const tasks = view.tasksOfService(serviceId).filter(task => occupiesSlot(task) && isTaskLive(task))
          if (!tasks.every(task => isGoodImage(taskImageOf(task))) || tasks.length === 0) continue
          const serving = tasks.filter(isTaskServing).flatMap(task => addressOn(task, networkId) ?? [])
          if (serving.toSorted().join() !== backends.toSorted().join())
            this.#world.violate(
              'KeepsServing',
              `${name} sends clients of ${service} to [${backends.join()}], not [${serving.join()}]`,
            )
        }
  }

  #checkAddresses(container: Container): void {
    const { view } = this.#world
    const own = claimsOf(container)
    for (const other of this.#world.containers) {
      const shared = other !== container && other.isRunning && claimsOf(other).find(claim => own.includes(claim))
      if (typeof shared !== 'string') continue
      const isCutOff = view.get('node', other.host.name)?.status?.state !== 'ready' || !this.#world.hasRecovered
      if (!isExcused('OneOwner', { 'The cluster cannot stop a container on a node that it does not reach': isCutOff }))
        this.#violate(shared, other.name, container.name)
    }
    for (const service of view.list('service'))
      for (const { networkId, address } of service.endpoint?.virtualIps ?? [])
        if (
          own.includes(`address ${address} on ${networkId}`) &&
          !isExcused('OneOwner', {
            'cannot stop a container on a node that it does not reach': !this.#world.hasRecovered,
          })
        )
          this.#violate(`address ${address}`, nameOf(service), container.name)
  }

  #violate(what: string, first: string | undefined, second: string): void {
    this.#world.violate('OneOwner', `${what} belongs to both ${first} and ${second}`)
  }
}

function addressOn({ networks }: Task, networkId: string): string | undefined {
  return networks.find(network => network.networkId === networkId)?.addresses[0]?.split('/')[0]
}

function claimsOf({ task, host }: Container): readonly string[] {
  const hostPorts = task.endpoint?.ports.filter(({ publishMode }) => publishMode === 'host') ?? []
  return [
    ...task.networks.flatMap(({ networkId, addresses, address6 }) =>
      addresses.concat(address6 ?? []).map(each => `address ${each} on ${networkId}`),
    ),
    ...hostPorts.map(({ publishedPort }) => `port ${publishedPort} of ${host.name}`),
  ]
}

function* claimsIn(view: StoreView): Iterable<readonly [what: string, owner: string]> {
  for (const service of view.list('service')) {
    const owner = nameOf(service)
    const { virtualIps = [], ports = [] } = service.endpoint ?? {}
    for (const { networkId, address, address6 } of virtualIps)
      for (const each of [address, address6]) if (each) yield [`address ${each} on ${networkId}`, owner]
    for (const { publishedPort, publishMode, protocol } of ports)
      if (publishMode === 'ingress') yield [`port ${publishedPort}/${protocol}`, owner]
    const host = service.spec?.annotations?.labels['shoal.http']
    if (host !== undefined) yield [`host name ${host}`, owner]
  }
}
