/** What stops while a node reboots. */
import type { StickyVolumeList } from '../../api/engine/sticky-volume-json.ts'
import type { Node } from '../../api/engine/swarm-json.ts'
import { someNames } from '../../api/swarm/trouble/new-trouble.ts'
import { findStranded } from '../stranded-services.ts'
import type { ClusterLink } from './cluster-link.ts'

export interface Outages {
  /** No other node takes tasks. */
  readonly isAlone: boolean
  /** Whether a drain would stop tasks that cannot run elsewhere. */
  readonly hasFixedTasks: boolean
  /** For the user to agree to; each completes "During its reboot …". */
  readonly notes: readonly string[]
}

export async function findOutages(link: ClusterLink, nodeId: string): Promise<Outages> {
  const nodes = await link.get('/nodes')
  const isOnlyActiveNode = !nodes.some(
    ({ ID, Spec, Status }) => ID !== nodeId && Spec?.Availability === 'active' && Status?.State === 'ready',
  )
  const services = new Map((await link.get('/services')).map(service => [service.ID, service]))
  const filters = JSON.stringify({ node: [nodeId], 'desired-state': ['running'] })
  const tasks = new Map((await link.get('/tasks', { filters })).map(task => [task.ServiceID, task]))
  const nodesToDrain = nodes.filter(({ ID }) => ID === nodeId)
  const stranded = isOnlyActiveNode
    ? []
    : await link.until('a manager to answer', api => findStranded(api, nodeId, nodesToDrain))
  const [immovable, neverRestarted]: [string[], string[]] = [[], []]
  for (const [serviceId, task] of tasks) {
    const { Name = '' } = services.get(serviceId)?.Spec ?? {}
    if (task.Spec?.RestartPolicy?.Condition === 'none') neverRestarted.push(Name)
    else if (Name !== '' && (isOnlyActiveNode || stranded.includes(Name))) immovable.push(Name)
  }
  const notes = [
    ...(immovable.length > 0 ? [`tasks of ${someNames(immovable)} stop, since no other node can run them`] : []),
    ...(neverRestarted.length > 0
      ? [`tasks of ${someNames(neverRestarted)} stop for good, since their restart policy is none`]
      : []),
    ...(await managerNotes(link, nodes, nodeId)),
  ]
  return { isAlone: isOnlyActiveNode, hasFixedTasks: immovable.length + neverRestarted.length > 0, notes }
}

async function managerNotes(link: ClusterLink, nodes: readonly Node[], nodeId: string): Promise<readonly string[]> {
  const managers = nodes.filter(({ Spec }) => Spec?.Role === 'manager')
  if (!managers.some(({ ID }) => ID === nodeId)) return []
  return [
    ...(managers.length < 3 && nodes.length > 1 ? ['the cluster has no leader, and restarts nothing'] : []),
    ...((await hasAutolock(link))
      ? ['it is locked: keep the unlock key at hand, in case this command is interrupted']
      : []),
  ]
}

export async function hasAutolock(link: ClusterLink): Promise<boolean> {
  return (await link.get('/swarm')).Spec?.EncryptionConfig?.AutoLockManagers === true
}

/** The volumes of services that are on the node. */
export function volumesOn({ Volumes }: StickyVolumeList, nodeId: string): StickyVolumeList['Volumes'] {
  return Volumes.filter(({ NodeID, Services }) => NodeID === nodeId && Services.length > 0)
}
