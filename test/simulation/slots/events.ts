/** What users do to the services, and what befalls them. */
import { updateService } from '../../../manager/control/service-commands.ts'
import type { StoreTx } from '../../../manager/store/object-store.ts'
import { make, type Draft } from '../../../src/api/codec/codec.ts'
import type { UpdateObjectRequest } from '../../../src/api/generated/control.ts'
import type { Node, Service } from '../../../src/api/generated/objects.ts'
import type { ServiceSpec } from '../../../src/api/generated/specs.ts'
import { replicasOf } from '../../../src/api/swarm/defaults.ts'
import { isStarted } from '../../../src/api/swarm/task-state.ts'
import { change, hasAgent, report, serviceOf, versionOf } from './cluster.ts'
import type { Cluster, DecisionObserver } from './cluster.ts'
import { DATABASE, dependencySpecs, isPlain, isRelabelled, relabelled, specOf, WEB, type Version } from './scenario.ts'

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
  return [...commands(cluster), ...deployments(cluster), ...nodeEvents(cluster), ...crashes(cluster)]
}

function commands(cluster: Cluster): readonly Event[] {
  const { scenario } = cluster
  const { spec, previousSpec, updateStatus } = serviceOf(cluster)
  const [present, replicas] = [versionOf({ spec: spec?.task }) as Version, replicasOf(spec)]
  const command = (name: string, kind: Event['kind'], draft: Draft<UpdateObjectRequest>): Event =>
    request(cluster, name, kind, [{ id: WEB, ...draft }])
  const versions = (['a', 'b', scenario.bad] as const).filter(version => version !== present)
  const sizes = scenario.mode === 'global' ? [] : [replicas - 1, replicas + 1].filter(size => size >= 1 && size <= 3)
  return [
    ...versions.map(each =>
      command(`update ${each}`, 'update', { spec: { service: specOf(scenario, each, replicas) } }),
    ),
    ...(previousSpec === undefined ? [] : [command('rollback', 'update', { rollback: true })]),
    ...sizes.map(size => command(`scale ${size}`, 'command', { spec: { service: specOf(scenario, present, size) } })),
    ...(isPlain(scenario) || isRelabelled(serviceOf(cluster))
      ? []
      : [command('relabel', 'update', { spec: { service: relabelled(spec) } })]),
    ...(updateStatus?.state.endsWith('paused') === true ? [command('resume', 'command', { pauseUpdate: false })] : []),
  ]
}

/** A deployment changes all services in one commit. A rollback of both leaves the migration alone, as `up` does. */
function deployments(cluster: Cluster): readonly Event[] {
  const { scenario } = cluster
  if (scenario.needs === 'nothing') return []
  const [web, database] = [serviceOf(cluster), serviceOf(cluster, DATABASE)]
  const deploy = (name: string, specs: readonly ServiceSpec[]): Event =>
    request(
      cluster,
      name,
      'update',
      specs.map(service => ({ id: service.annotations?.name, spec: { service } })),
    )
  const versionsFor = ({ spec }: Service): readonly Version[] =>
    (['a', 'b', scenario.bad] as const).filter(version => version !== versionOf({ spec: spec?.task }))
  const all = (version: Version): readonly ServiceSpec[] => [
    specOf(scenario, version, replicasOf(web.spec)),
    ...dependencySpecs(scenario, version),
  ]
  const withoutDatabase = (version: Version): readonly ServiceSpec[] =>
    all(version).filter(spec => spec.annotations?.name !== DATABASE)
  const both = [WEB, DATABASE].map(id => ({ id, rollback: true }))
  return [
    ...versionsFor(web).map(version => deploy(`deploy ${version}`, all(version))),
    ...(scenario.needs === 'migration' ? versionsFor(web) : []).map(version =>
      deploy(`migrate to ${version}`, withoutDatabase(version)),
    ),
    ...versionsFor(database).map(version =>
      deploy(`update db ${version}`, dependencySpecs(scenario, version).slice(0, 1)),
    ),
    ...(web.previousSpec && database.previousSpec ? [request(cluster, 'rollback both', 'update', both)] : []),
  ]
}

function request(
  cluster: Cluster,
  name: string,
  kind: Event['kind'],
  drafts: readonly Draft<UpdateObjectRequest>[],
): Event {
  const write = (tx: StoreTx): void => {
    for (const draft of drafts) {
      const version = serviceOf(cluster, draft.id).meta?.version
      updateService(tx, make('UpdateObjectRequest', { kind: 'service', version, ...draft }), cluster.nowMs)
    }
  }
  // A resume accepts the failures of its own millisecond. Only a restart delay keeps the model's next one out of that.
  const nowMs = cluster.nowMs + Number(name === 'resume' && cluster.scenario.restart !== 'any')
  return { name, kind, happen: observe => ({ ...change(cluster, write, observe), nowMs }) }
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
    .list('task')
    .filter(task => hasAgent(cluster, task) && isStarted(task))
    .map(task => ({
      name:
        task.serviceId === WEB ? `crash ${versionOf(task)} in ${task.slot || task.nodeId}` : `crash ${task.serviceId}`,
      kind: 'fault',
      happen: observe => change(cluster, tx => report(tx, cluster, task, { state: 'failed', err: 'killed' }), observe),
    }))
}
