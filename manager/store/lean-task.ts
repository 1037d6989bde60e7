import type { Meta, Task, TaskStatus } from '../../src/api/generated/objects.ts'
import type { Annotations } from '../../src/api/generated/specs.ts'
import type { KindedObject } from './store-object.ts'

/** More than the nodes and services of a large cluster. */
const TEXTS_MAX = 16_384
const TEXT_LENGTH_MAX = 64
const TEXTS = new Map<string, string>()
const NO_ITEMS: readonly never[] = []
const NO_LABELS: Annotations['labels'] = {}

/**
 * An equal task that shares what many have in common. A decoded one has its own copy of each id and of each empty list,
 * which are a third of its memory.
 * @param old the task that it replaces, whose id the indexes hold
 */
export function leanTask(task: Task, meta: Meta | undefined, old?: Task): Task {
  const lean = { ...task }
  if (meta !== undefined) lean.meta = meta
  lean.id = old?.id ?? task.id
  lean.serviceId = sharedText(task.serviceId, old?.serviceId)
  lean.nodeId = sharedText(task.nodeId, old?.nodeId)
  lean.networks = sharedIfEmpty(task.networks)
  lean.genericResources = sharedIfEmpty(task.genericResources)
  if (task.annotations !== undefined) lean.annotations = leanAnnotations(task.annotations, old?.annotations)
  if (task.status !== undefined) lean.status = leanStatus(task.status)
  return lean
}

/** The same for an object of any kind that was read from the disk or a snapshot. */
export function leanObject(read: KindedObject): KindedObject {
  return read.kind === 'task' ? { kind: 'task', object: leanTask(read.object as Task, read.object.meta) } : read
}

function leanAnnotations(annotations: Annotations, old: Annotations | undefined): Annotations {
  const { name, labels } = annotations
  return {
    ...annotations,
    name: old?.name === name ? old.name : name,
    labels: Object.keys(labels).length === 0 ? NO_LABELS : labels,
  }
}

function leanStatus(status: TaskStatus): TaskStatus {
  return {
    ...status,
    appliedBy: sharedText(status.appliedBy),
    message: sharedText(status.message),
    hostPorts: sharedIfEmpty(status.hostPorts),
  }
}

function sharedIfEmpty<T>(items: readonly T[]): readonly T[] {
  return items.length === 0 ? NO_ITEMS : items
}

function sharedText(text: string, old?: string): string {
  if (old === text) return old
  if (text.length > TEXT_LENGTH_MAX) return text
  const known = TEXTS.get(text)
  if (known !== undefined) return known
  if (TEXTS.size === TEXTS_MAX) TEXTS.clear()
  TEXTS.set(text, text)
  return text
}
