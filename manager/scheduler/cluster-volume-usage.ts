import { isSingleNode, needsClaim } from '../../src/api/csi/volume-access.ts'
import type { ClusterMount, ClusterMounts, Topology } from '../../src/api/generated/cluster-volumes.ts'
import type { ClusterVolume, Node, Task } from '../../src/api/generated/objects.ts'
import type { Mount } from '../../src/api/generated/specs.ts'
import { taskContext } from '../../src/api/swarm/task-context.ts'
import { expandTemplate } from '../../src/api/swarm/template.ts'
import { GROUP_PREFIX } from '../../src/api/swarm/validate-cluster-volume.ts'
import { messageOf } from '../../src/base/errors.ts'
import {
  describeHolder,
  hostnameIn,
  keepsClusterVolumes,
  nodePluginOf,
  volumeNameOf,
} from '../store/cluster-volume-users.ts'
import type { StoreView } from '../store/object-store.ts'

/** Why a node cannot use a volume. `isOfNode`: the reason is specific to this node. */
export interface VolumeObstacle {
  readonly reason: string
  readonly isOfNode: boolean
}

interface Use {
  readonly task: Task
  readonly readOnly: boolean
}

export function clusterMountsOf(task: Task): readonly Mount[] {
  return task.spec?.container?.mounts.filter(({ type }) => type === 'cluster') ?? []
}

/** Tracks which tasks use each cluster volume, including tasks placed in the current scheduling pass. */
export class ClusterVolumeUsage {
  readonly #view: StoreView
  /** By volume id. Built at first use, since it reads all tasks. */
  #uses: Map<string, Use[]> | undefined
  #ignored: Task | undefined

  constructor(view: StoreView) {
    this.#view = view
  }

  /** The volumes for the task's cluster mounts on this node, or the first obstacle. */
  choose(task: Task, node: Node): ClusterMounts | VolumeObstacle {
    const mounts: ClusterMount[] = []
    for (const mount of clusterMountsOf(task)) {
      const chosen = this.#chooseOne(task, node, mount, mounts)
      if ('reason' in chosen) return chosen
      mounts.push(chosen)
    }
    return { mounts }
  }

  /** Chooses the volumes of a task that fits on the node, and counts it as their user. */
  take(task: Task, node: Node): ClusterMounts | undefined {
    if (clusterMountsOf(task).length === 0) return undefined
    const chosen = this.choose(task, node)
    if ('reason' in chosen) return undefined
    this.#add(this.#allUses(), { ...task, nodeId: node.id, clusterVolumes: chosen })
    return chosen
  }

  /** Runs `work` as if the task had ended and its node had given up its volumes. */
  without<T>(task: Task, work: () => T): T {
    this.#ignored = task
    try {
      return work()
    } finally {
      this.#ignored = undefined
    }
  }

  #chooseOne(task: Task, node: Node, mount: Mount, taken: readonly ClusterMount[]): ClusterMount | VolumeObstacle {
    let source: string
    try {
      source = mount.source.includes('{{') ? expandTemplate(mount.source, taskContext(task, node)) : mount.source
    } catch (error) {
      return volumeWideObstacle(`the source of the mount at ${mount.target} is invalid: ${messageOf(error)}`)
    }
    const isGroup = source.startsWith(GROUP_PREFIX)
    const candidates = isGroup
      ? this.#group(source.slice(GROUP_PREFIX.length), task, taken)
      : [this.#view.findByName('clustervolume', source) ?? []].flat()
    const obstacles: VolumeObstacle[] = []
    for (const volume of candidates) {
      const obstacle =
        stateObstacle(volume, mount) ??
        this.#nodeObstacle(volume, node, taken) ??
        this.#useObstacle(volume, node, mount)
      if (obstacle === undefined) return { volumeId: volume.id, source, target: mount.target, readOnly: mount.readOnly }
      obstacles.push({ ...obstacle, reason: `volume ${volumeNameOf(volume)} ${obstacle.reason}` })
    }
    const [first = volumeWideObstacle(isGroup ? 'it has too few volumes' : `cluster volume ${source} does not exist`)] =
      obstacles
    return isGroup ? { ...first, reason: `no volume of ${source} is free: ${first.reason}` } : first
  }

  /** The volumes of a group, without those that the task's other mounts have taken. Its predecessor's come first. */
  #group(group: string, task: Task, taken: readonly ClusterMount[]): readonly ClusterVolume[] {
    const before = this.#view.get('task', task.restart?.predecessorId ?? '')?.clusterVolumes?.mounts ?? []
    const rank = ({ id }: ClusterVolume): number => {
      const at = before.findIndex(({ volumeId }) => volumeId === id)
      return at < 0 ? before.length : at
    }
    return this.#view
      .list('clustervolume')
      .filter(({ id, spec }) => spec?.group === group && !taken.some(({ volumeId }) => volumeId === id))
      .sort((a, b) => rank(a) - rank(b))
  }

  #nodeObstacle(volume: ClusterVolume, node: Node, taken: readonly ClusterMount[]): VolumeObstacle | undefined {
    const plugin = nodePluginOf(node, volume)
    if (plugin === undefined)
      return nodeSpecificObstacle(`needs the CSI plugin ${volume.spec?.driver?.name ?? ''}, which is missing`)
    const topologies = volume.info?.topology ?? []
    if (topologies.length > 0 && !topologies.some(topology => matchesTopology(plugin.topology, topology)))
      return nodeSpecificObstacle('is outside the topology')
    if (plugin.volumesMax === 0) return undefined
    const others = this.#view
      .list('clustervolume')
      .filter(other => other.id !== volume.id && nodePluginOf(node, other) === plugin)
      .filter(
        ({ id }) =>
          taken.some(({ volumeId }) => volumeId === id) || this.#usesOf(id).some(({ task }) => task.nodeId === node.id),
      )
    return others.length < plugin.volumesMax ? undefined : nodeSpecificObstacle(`exceeds the plugin's limit of volumes`)
  }

  #useObstacle(volume: ClusterVolume, node: Node, mount: Mount): VolumeObstacle | undefined {
    const { access } = volume.spec ?? {}
    const uses = this.#usesOf(volume.id)
    if (needsClaim(access, mount.readOnly)) {
      const holder = uses.find(use => needsClaim(access, use.readOnly))?.task
      const where = hostnameIn(this.#view, holder?.nodeId ?? '')
      if (holder !== undefined)
        return volumeWideObstacle(
          `is in use by ${holder.serviceAnnotations?.name ?? ''} on node ${where} (sharing ${access?.sharing})`,
        )
      const { claim } = volume
      if (claim !== undefined && claim.taskId !== this.#ignored?.id)
        return volumeWideObstacle(
          describeHolder(
            this.#view,
            volume.publications.find(one => one.nodeId === claim.nodeId) ?? { ...claim, error: '' },
          ),
        )
    }
    if (!isSingleNode(access)) return undefined
    const user = uses.find(({ task }) => task.nodeId !== node.id)?.task
    if (user !== undefined)
      return volumeWideObstacle(`is in use on node ${hostnameIn(this.#view, user.nodeId)} (scope single)`)
    const other = volume.publications.find(({ nodeId }) => nodeId !== node.id && nodeId !== this.#ignored?.nodeId)
    return other === undefined ? undefined : volumeWideObstacle(describeHolder(this.#view, other))
  }

  #usesOf(volumeId: string): readonly Use[] {
    const uses = this.#allUses().get(volumeId) ?? []
    return this.#ignored === undefined ? uses : uses.filter(({ task }) => task.id !== this.#ignored?.id)
  }

  #allUses(): Map<string, Use[]> {
    if (this.#uses !== undefined) return this.#uses
    const uses = new Map<string, Use[]>()
    for (const task of this.#view.list('task')) if (keepsClusterVolumes(this.#view, task)) this.#add(uses, task)
    return (this.#uses = uses)
  }

  #add(uses: Map<string, Use[]>, task: Task): void {
    for (const { volumeId, readOnly } of task.clusterVolumes?.mounts ?? []) {
      const own = uses.get(volumeId) ?? []
      own.push({ task, readOnly })
      uses.set(volumeId, own)
    }
  }
}

function stateObstacle({ spec, info, isRemoved, failure }: ClusterVolume, mount: Mount): VolumeObstacle | undefined {
  if (isRemoved) return volumeWideObstacle('is being deleted')
  if (spec?.availability !== 'active')
    return volumeWideObstacle(spec?.availability === 'pause' ? 'is paused' : 'is drained')
  if (info === undefined)
    return volumeWideObstacle(`is not created yet${failure === undefined ? '' : `: ${failure.message}`}`)
  return spec.access?.sharing === 'readonly' && !mount.readOnly
    ? volumeWideObstacle('can only be mounted read-only')
    : undefined
}

/** Whether the node has all segments of the volume's topology. CSI's keys are case-insensitive. */
function matchesTopology(node: Topology | undefined, volume: Topology): boolean {
  const own = new Map(Object.entries(node?.segments ?? {}).map(([key, value]) => [key.toLowerCase(), value]))
  return Object.entries(volume.segments).every(([key, value]) => own.get(key.toLowerCase()) === value)
}

function volumeWideObstacle(reason: string): VolumeObstacle {
  return { reason, isOfNode: false }
}

function nodeSpecificObstacle(reason: string): VolumeObstacle {
  return { reason, isOfNode: true }
}
