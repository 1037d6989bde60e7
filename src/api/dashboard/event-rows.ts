import type { Config, Network, Node, Secret, Service, Task, UpdateState } from '../generated/objects.ts'
import { isOutOfMemory, stateOf } from '../swarm/task-state.ts'
import { describeNodeChange, describeServiceChange, imageOf } from './describe-spec-change.ts'
import type { EventRow } from './live.ts'
import { nodeName, shortError } from './rows.ts'

/** Maximum number of events sent when a page opens, and in any one message. */
export const EVENTS_MAX = 300

type Text = readonly [text: string, tone: EventRow['tone']]
export interface Change<T> {
  readonly action: 'create' | 'update' | 'remove'
  readonly object: T
  readonly old?: T
}

const UPDATE_TONES: Readonly<Record<UpdateState, EventRow['tone']>> = {
  none: 'plain',
  updating: 'change',
  paused: 'warning',
  completed: 'good',
  'rollback-started': 'warning',
  'rollback-paused': 'failure',
  'rollback-completed': 'good',
}

export function serviceEvents(change: Change<Service>, atMs: number): readonly EventRow[] {
  const { id, spec } = change.object
  return rows({ atMs, kind: 'service', id, name: spec?.annotations?.name ?? '' }, serviceTexts(change))
}

function serviceTexts({ action, object: service, old }: Change<Service>): readonly Text[] {
  if (action === 'remove') return [['removed', 'change']]
  if (old === undefined) return [[`created with ${imageOf(service.spec)}`, 'change']]
  const { autoscale, schedule } = service
  if ((schedule?.lastRunMs ?? 0) !== (old.schedule?.lastRunMs ?? 0)) return [['scheduled run started', 'plain']]
  const changed = old.spec === service.spec ? '' : describeServiceChange(old.spec, service.spec)
  const reason = autoscale?.changedAtMs === old.autoscale?.changedAtMs ? '' : (autoscale?.message ?? '')
  return [[changed === '' || reason === '' ? changed : `${changed} (${reason})`, 'change'], updateText(service, old)]
}

function updateText(service: Service, old: Service): Text {
  const [status, before] = [service.updateStatus, old.updateStatus]
  if (status === undefined || status.state === before?.state) return ['', 'plain']
  const tone = UPDATE_TONES[status.state]
  const isResumed = status.startedAtMs === before?.startedAtMs && before.state.endsWith('paused')
  const image = imageOf(service.spec)
  const target = image === imageOf(service.previousSpec ?? old.spec) ? '' : ` to ${image}`
  if (status.state === 'updating') return [`update${target} ${isResumed ? 'resumed' : 'started'}`, tone]
  if (status.state !== 'rollback-started') return [status.message, tone]
  return [`rollback${target} ${isResumed ? 'resumed' : `started: ${status.message}`}`, tone]
}

export function nodeEvents(change: Change<Node>, atMs: number): readonly EventRow[] {
  const { id } = change.object
  return rows({ atMs, kind: 'node', id, name: nodeName(change.object) }, nodeTexts(change))
}

function nodeTexts({ action, object: node, old }: Change<Node>): readonly Text[] {
  if (action === 'remove') return [['removed from the cluster', 'change']]
  // A node has no name until its agent has registered.
  if (old === undefined || node.description === undefined) return []
  if (old.description === undefined) return [[`joined as a ${node.spec?.role ?? node.role}`, 'good']]
  const texts: Text[] = [[describeNodeChange(old.spec, node.spec), 'change']]
  const [before, after] = [old.status?.state, node.status?.state]
  // `unknown` and `disconnected` are the short states of all nodes during a change of leader.
  if (after === 'down' && before !== 'down')
    texts.push([`is down: ${node.status?.message || 'no heartbeat'}`, 'failure'])
  if (after === 'ready' && before === 'down') texts.push(['is ready again', 'good'])
  return texts
}

/** The event of a task that has failed or was rejected; none for other tasks. */
export function failureEvents(task: Task): readonly EventRow[] {
  const { id, status, slot } = task
  const state = stateOf(task)
  if ((state !== 'failed' && state !== 'rejected') || task.serviceId === '') return []
  const reason = isOutOfMemory(task) ? 'out of memory' : shortError(status?.err ?? '').replace(/^task: /, '')
  const name = `${task.serviceAnnotations?.name ?? task.serviceId}${slot === 0 ? '' : `.${slot}`}`
  const atMs = status?.appliedAtMs || (status?.timestampMs ?? 0)
  return [{ atMs, kind: 'task', id, name, text: reason === '' ? state : `${state}: ${reason}`, tone: 'failure' }]
}

export function resourceEvents(
  kind: 'network' | 'secret' | 'config',
  { action, object }: Change<Network | Secret | Config>,
  atMs: number,
): readonly EventRow[] {
  // Report an update only when a secret or config is superseded by a new version: networks are updated for each
  // allocated address. Creating or removing a superseded version is no event.
  const isEarlierVersion = 'earlierVersionOf' in object && object.earlierVersionOf !== ''
  if (action === 'update' ? !isEarlierVersion : isEarlierVersion) return []
  const name = isEarlierVersion ? object.earlierVersionOf : (object.spec?.annotations?.name ?? '')
  const text = { create: 'created', update: 'replaced by a new version', remove: 'removed' }[action]
  return rows({ atMs, kind, id: object.id, name }, [[text, 'plain']])
}

/** The newest EVENTS_MAX, oldest first. */
export function newestEvents(events: readonly EventRow[]): readonly EventRow[] {
  return events.toSorted((a, b) => a.atMs - b.atMs).slice(-EVENTS_MAX)
}

function rows(subject: Omit<EventRow, 'text' | 'tone'>, texts: readonly Text[]): readonly EventRow[] {
  return texts.filter(([text]) => text !== '').map(([text, tone]) => ({ ...subject, text, tone }))
}
