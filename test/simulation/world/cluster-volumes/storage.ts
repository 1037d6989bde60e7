import { LeaderLink } from '../../../../agent/csi/leader-link.ts'
import { NodeVolumes } from '../../../../agent/csi/node-volumes.ts'
import { withClusterVolumes } from '../../../../agent/csi/with-cluster-volumes.ts'
import type { ManagerOptions } from '../../../../manager/manager.ts'
import { make } from '../../../../src/api/codec/codec.ts'
import { isSingleNode, needsClaim } from '../../../../src/api/csi/volume-access.ts'
import type { NodeDescription } from '../../../../src/api/generated/objects.ts'
import type { Clock } from '../../../../src/base/clock.ts'
import type { CallCsi } from '../../../../src/base/csi-call.ts'
import { ShoalError } from '../../../../src/base/errors.ts'
import type { Container, ContainerEvent } from '../container.ts'
import type { Observer, TaskHooks } from '../feature.ts'
import type { Daemon, Host } from '../host.ts'
import { nameOf } from '../services.ts'
import { STACKS } from '../stacks/feature.ts'
import { ALERTS } from '../status/feature.ts'
import type { World } from '../world.ts'

export const DRIVER = 'disks'
const CALL_MS_MAX = 1_500

/** A request to the controller plugin, as far as the model reads it. */
interface Request {
  readonly name?: string
  readonly volumeId?: string
  readonly nodeId?: string
  readonly accessibilityRequirements?: { readonly requisite: readonly object[] }
}

/** The storage behind a CSI plugin, with the real decisions of nodes. Checks the rules of each kind of access. */
export class Storage implements Observer {
  readonly #world: World
  readonly #isUsed: boolean
  /** By the name of a disk: the hosts that it is attached to. */
  readonly #disks = new Map<string, Set<string>>()
  /** By host, then by the id of a volume: the name of its disk. */
  readonly #mounts = new Map<string, Map<string, string>>()
  #outages = 0

  constructor(world: World) {
    this.#world = world
    this.#isUsed = world.mentions('cluster-volume=') || world.mentions('"cluster volume"')
    for (const { name } of world.hosts) this.#mounts.set(name, new Map())
  }

  async failFor(forMs: number): Promise<void> {
    this.#outages++
    await this.#world.clock.sleep(forMs)
    this.#outages--
  }

  managerOptions(): Partial<ManagerOptions> {
    const callCsi = ((_socket, { path }, request: Request, { signal }) =>
      this.#call(this.#world.clock, signal, () => this.#control(path.replace(/.*\//, ''), request))) as CallCsi
    return this.#isUsed ? { callCsi } : {}
  }

  describe({ name }: Host, description: NodeDescription): NodeDescription {
    const topology = { segments: { zone: Number(name.slice(1)) % 2 === 1 ? 'odd' : 'even' } }
    const csi = {
      nodes: [{ name: DRIVER, nodeId: name, volumesMax: 2, topology }],
      controllers: [{ name: DRIVER, socket: '' }],
    }
    return this.#isUsed ? { ...description, csi } : description
  }

  onDaemon({ world, host, agent, clock, dialer, logger }: Daemon): TaskHooks | undefined {
    const mounts = this.#mounts.get(host.name)
    if (!this.#isUsed || mounts === undefined) return undefined
    const volumes = new NodeVolumes({
      ...{ clock, logger, random: world.sim.random, leader: new LeaderLink(dialer, () => agent.state.managerAddress) },
      runningTasks: async id => this.#usersOf(id).flatMap(each => (each.host === host ? each.task.id : [])),
      mounter: {
        load: async () => {},
        ids: () => [...mounts.keys()],
        mount: async ({ id, info }, signal) => {
          await this.#call(clock, signal, () => {
            mounts.set(id, info?.volumeId ?? '')
            if (this.#disks.get(info?.volumeId ?? '')?.has(host.name) !== true)
              this.#violate(`${host.name} mounts ${info?.volumeId}, which is not attached`)
          })
          return `/csi/${id}`
        },
        unmount: (id, signal) =>
          this.#call(clock, signal, () => {
            mounts.delete(id)
            for (const user of this.#usersOf(id))
              if (user.host === host) this.#violate(`a volume is unmounted under ${user.name}`)
          }),
      },
    })
    volumes.startPolling()
    return { control: (task, inner) => withClusterVolumes(task, inner, volumes) }
  }

  onPowerCut({ name }: Host): void {
    this.#mounts.get(name)?.clear()
  }

  onContainer({ task, host, name }: Container, event: ContainerEvent): void {
    if (event !== 'started') return
    for (const { volumeId } of task.clusterVolumes?.mounts ?? []) {
      this.#world.observerOf(ALERTS).noteCause()
      this.#world.count('cluster volume: a container starts')
      const { access } = this.#world.view.get('clustervolume', volumeId)?.spec ?? {}
      const claims = (user: Container): boolean =>
        user.task.clusterVolumes?.mounts.some(
          mount => mount.volumeId === volumeId && needsClaim(access, mount.readOnly),
        ) === true
      if (this.#mounts.get(host.name)?.has(volumeId) !== true)
        this.#violate(`${name} starts without its cluster volume`)
      const holders = this.#usersOf(volumeId).filter(claims)
      if (holders.length > 1) this.#violate(`${holders.map(each => each.name).join(' and ')} have an exclusive volume`)
    }
  }

  /** A volume keeps its secret, and is kept by its services. */
  async cleanUp(): Promise<void> {
    const world = this.#world
    const remove = (id: string): Promise<void> =>
      world
        .control()
        .remove('clustervolume', id, { force: world.view.get('clustervolume', id)?.spec?.driver?.name !== DRIVER })
    const spare = world.view.findByName('clustervolume', 'spare')
    if (spare !== undefined) await remove(spare.id)
    while (world.view.findByName('clustervolume', 'spare') !== undefined) await world.clock.sleep(CALL_MS_MAX)
    if (this.#isUsed) await world.observerOf(STACKS).cleanUp()
    for (const { id } of world.view.list('clustervolume')) await remove(id)
  }

  leftover(): string | undefined {
    const [volume] = this.#world.view.list('clustervolume')
    const disk = [...this.#disks.keys()].find(name => name !== 'spare')
    return (
      (volume && `the store has the cluster volume ${nameOf(volume)}: ${JSON.stringify(volume)}`) ??
      (disk && `the storage has the disk ${disk}`)
    )
  }

  #usersOf(volumeId: string): readonly Container[] {
    return this.#world.containers.filter(
      ({ isRunning, task }) => isRunning && task.clusterVolumes?.mounts.some(mount => mount.volumeId === volumeId),
    )
  }

  #control(
    method: string,
    { name = '', volumeId = '', nodeId = '', accessibilityRequirements: where }: Request,
  ): object {
    const attached = this.#disks.get(volumeId)
    if (method.endsWith('Volume')) this.#world.log(`  storage: ${method} ${name}${volumeId} ${nodeId}`)
    if (method === 'CreateVolume') this.#disks.set(name, this.#disks.get(name) ?? new Set())
    if (method === 'ControllerPublishVolume') attached?.add(nodeId)
    if (method === 'ControllerUnpublishVolume') attached?.delete(nodeId)
    if (method === 'DeleteVolume') this.#disks.delete(volumeId)
    const { access } = this.#world.view.findByName('clustervolume', volumeId)?.spec ?? {}
    if (method === 'DeleteVolume' && (attached?.size ?? 0) > 0)
      this.#violate(`${volumeId} is deleted while it is attached`)
    if ((attached?.size ?? 0) > 1 && isSingleNode(access)) this.#violate(`${volumeId} is attached to two nodes`)
    if (method === 'ControllerUnpublishVolume' && [...(this.#mounts.get(nodeId)?.values() ?? [])].includes(volumeId))
      this.#violate(`${volumeId} is detached from ${nodeId}, which has it mounted`)
    if (method === 'GetPluginCapabilities') return { capabilities: [{ service: { type: 'topology' } }] }
    return {
      capabilities: [{ rpc: { type: 'create-delete-volume' } }, { rpc: { type: 'publish-unpublish-volume' } }],
      ...make('CsiCreateVolumeResponse', { volume: { volumeId: name, accessibleTopology: where?.requisite } }),
      publishContext: {},
    }
  }

  /** During an outage the answer is lost, and half of the requests too. */
  async #call<T>(clock: Clock, signal: AbortSignal, work: () => T): Promise<T> {
    const { dice } = this.#world
    await clock.sleep(dice.wide(10, CALL_MS_MAX), signal)
    if (this.#outages === 0) return work()
    if (dice.chance(0.5)) work()
    throw new ShoalError('deadline-exceeded', 'csi-call-failed', 'the storage does not answer')
  }

  #violate(message: string): void {
    this.#world.violate('VolumeKeepsData', message)
  }
}
