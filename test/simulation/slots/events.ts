/** What users do to the service, and what befalls it. */
import { updateService } from '../../../manager/control/service-commands.ts'
import type { StoreTx } from '../../../manager/store/object-store.ts'
import { make, type Draft } from '../../../src/api/codec/codec.ts'
import type { UpdateObjectRequest } from '../../../src/api/generated/control.ts'
import type { Node } from '../../../src/api/generated/objects.ts'
import { replicasOf } from '../../../src/api/swarm/defaults.ts'
import { isStarted } from '../../../src/api/swarm/task-state.ts'
import { change, hasAgent, report, SERVICE_ID, serviceOf, versionOf } from './cluster.ts'
import type { Cluster, DecisionObserver } from './cluster.ts'
import { specOf, type Version } from './scenario.ts'

export interface Event {
  /** As it stands in a story, such as "update b". */
  readonly name: string
  readonly kind: 'update' | 'command' | 'fault'
  readonly happen: (observe?: DecisionObserver) => Cluster
}

/** The events that can happen now. */
export function eventsIn(start: Cluster): readonly Event[] {
  // An update is identified by the time of its start, so no two events share one.
  const cluster = { ...start, nowMs: start.nowMs + 1 }
  return [...commands(cluster), ...nodeEvents(cluster), ...crashes(cluster)]
}

function commands(cluster: Cluster): readonly Event[] {
  const { scenario, nowMs } = cluster
  const { spec, previousSpec, updateStatus, meta } = serviceOf(cluster)
  const [present, replicas] = [versionOf({ spec: spec?.task }) as Version, replicasOf(spec)]
  const command = (name: string, kind: Event['kind'], draft: Draft<UpdateObjectRequest>): Event => {
    const request = { kind: 'service', id: SERVICE_ID, version: meta?.version, ...draft } as const
    const write = (tx: StoreTx): void => void updateService(tx, make('UpdateObjectRequest', request), nowMs)
    return { name, kind, happen: observe => change(cluster, write, observe) }
  }
  const versions = (['a', 'b', scenario.bad] as const).filter(version => version !== present)
  const sizes = scenario.mode === 'global' ? [] : [replicas - 1, replicas + 1].filter(size => size >= 1 && size <= 3)
  return [
    ...versions.map(each =>
      command(`update ${each}`, 'update', { spec: { service: specOf(scenario, each, replicas) } }),
    ),
    ...(previousSpec === undefined ? [] : [command('rollback', 'update', { rollback: true })]),
    ...sizes.map(size => command(`scale ${size}`, 'command', { spec: { service: specOf(scenario, present, size) } })),
    ...(updateStatus?.state.endsWith('paused') === true ? [command('resume', 'command', { pauseUpdate: false })] : []),
  ]
}

/** Only a node with a task is drained or lost, since the others are alike. */
function nodeEvents(cluster: Cluster): readonly Event[] {
  const { view, nowMs } = cluster
  return view.list('node').flatMap((node): readonly Event[] => {
    const event = (name: string, news: Draft<Node>, at = cluster): Event => ({
      name: `${name} ${node.id}`,
      kind: 'fault',
      happen: observe => change(at, tx => tx.update('node', make('Node', { ...node, ...news })), observe),
    })
    if (node.spec?.availability === 'drain') return [event('activate', { spec: { availability: 'active' } })]
    if (!view.tasksOfNode(node.id).some(task => hasAgent(cluster, task))) return []
    const drained = { ...cluster, drainedAtMs: { ...cluster.drainedAtMs, [node.id]: nowMs } }
    return [event('drain', { spec: { availability: 'drain' } }, drained), event('lose', { status: { state: 'down' } })]
  })
}

function crashes(cluster: Cluster): readonly Event[] {
  return cluster.view
    .tasksOfService(SERVICE_ID)
    .filter(task => hasAgent(cluster, task) && isStarted(task))
    .map(task => ({
      name: `crash ${versionOf(task)} in ${task.slot || task.nodeId}`,
      kind: 'fault',
      happen: observe => change(cluster, tx => report(tx, cluster, task, { state: 'failed', err: 'killed' }), observe),
    }))
}
