import type { NodeRow, ServiceRow } from '../../api/dashboard/live.ts'
import type { Task } from './cluster-state.ts'
import type { Overview, ServiceSummary, Slot } from './overview.ts'
import { counted, duration, sentence, size } from './words.ts'

/** Every task is pending for a moment. */
const PENDING_GRACE_MS = 10_000

/** Something that needs a person: what, why, and the object whose page has the way out. */
export type Trouble = { readonly title: string; readonly text: string } & (
  | { readonly kind: 'node'; readonly node: NodeRow }
  | { readonly kind: 'failing' | 'pending'; readonly slot: Slot }
  | { readonly kind: 'update'; readonly service: ServiceRow }
)

/** Nodes first, since their loss explains other troubles. */
export function troublesOf({ nodes, services }: Overview, nowMs: number): readonly Trouble[] {
  const summaries = [...services.values()]
  return [
    ...[...nodes.values()].flatMap(({ node }) => nodeTrouble(node, nowMs)),
    ...summaries.flatMap(failing),
    ...summaries.flatMap(summary => pending(summary, nowMs)),
    ...summaries.flatMap(pausedUpdate),
  ]
}

function nodeTrouble(node: NodeRow, nowMs: number): readonly Trouble[] {
  if (node.state === 'down') {
    const text = `Down for ${duration(nowMs - node.updatedMs)}. Its tasks are started on other nodes, where they fit.`
    return [{ kind: 'node', node, title: `${node.name} is down`, text }]
  }
  if (node.manager !== 'unreachable') return []
  const text = 'The other managers cannot reach it. Check the host, and its daemon: journalctl -u shoal'
  return [{ kind: 'node', node, title: `Manager ${node.name} is unreachable`, text }]
}

function failing({ service, slots }: ServiceSummary): readonly Trouble[] {
  const failed = slots.filter(({ phase }) => phase === 'failed')
  const [slot] = failed
  const [last] = slot?.failures ?? []
  if (slot === undefined || last === undefined) return []
  const count = failed.reduce((sum, { failures }) => sum + failures.length, 0)
  const one = count > 1 ? `${slot.name} keeps failing` : `${slot.name} failed`
  const title = failed.length > 1 ? `${counted(failed.length, 'task')} of ${service.name} fail` : one
  const times = count > 1 ? `${counted(count, 'recent failure')}. ` : ''
  return [{ kind: 'failing', slot, title, text: `${times}${failureReason(last, service)}` }]
}

export function failureReason({ isOutOfMemory, isCurrent, error, state }: Task, { limit }: ServiceRow): string {
  if (!isOutOfMemory) return sentence(error || state)
  if (!isCurrent) return 'Killed: out of memory.'
  return limit.memoryBytes > 0
    ? `Killed: it used more than its memory limit of ${size(limit.memoryBytes)}.`
    : 'Killed: its node ran out of memory.'
}

function pending({ service, slots }: ServiceSummary, nowMs: number): readonly Trouble[] {
  const waiting = slots.filter(
    ({ phase, task }) => phase === 'pending' && (task.error !== '' || nowMs - task.createdMs > PENDING_GRACE_MS),
  )
  const [slot] = waiting
  if (slot === undefined) return []
  const title = `${counted(waiting.length, 'task')} of ${service.name} ${waiting.length > 1 ? 'are' : 'is'} pending`
  return [{ kind: 'pending', slot, title, text: sentence(slot.task.error || 'not scheduled yet') }]
}

function pausedUpdate({ service, updated, wanted }: ServiceSummary): readonly Trouble[] {
  const { update, name } = service
  if (update?.state.endsWith('paused') !== true) return []
  const what = update.state === 'paused' ? 'update' : 'rollback'
  const title = `The ${what} of ${name} is paused at ${updated} of ${wanted}`
  return [{ kind: 'update', service, title, text: sentence(update.message || 'paused') }]
}

/** How many more managers may fail; negative: the majority is lost. */
export function spareManagers(managers: readonly NodeRow[]): number {
  return managers.filter(({ manager }) => manager !== 'unreachable').length - Math.floor(managers.length / 2) - 1
}
