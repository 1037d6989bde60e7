import type { Meta, NetworkAttachment, Task, TaskStatus } from '../../src/api/generated/objects.ts'
import type { Annotations } from '../../src/api/generated/specs.ts'
import type { KindedObject } from './store-object.ts'

/** Maximum number of interned strings; exceeds the node and service ids of a large cluster. */
const TEXTS_MAX = 16_384
const TEXT_LENGTH_MAX = 64
const TEXTS = new Map<string, string>()
const NO_ITEMS: readonly never[] = []
const NO_LABELS: Annotations['labels'] = {}

/**
 * Returns an equal task that uses less memory, by interning strings and sharing empty lists. A decoded task has its own
 * copy of each id and each empty list, which make up a third of its size.
 * @param old the task that it replaces, whose id string the indexes already hold
 */
export function leanTask(task: Task, meta: Meta | undefined, old?: Task): Task {
  const lean = { ...task }
  if (meta !== undefined) lean.meta = meta
  lean.id = old?.id ?? task.id
  lean.serviceId = sharedText(task.serviceId, old?.serviceId)
  lean.nodeId = sharedText(task.nodeId, old?.nodeId)
  lean.networks = task.networks.length === 0 ? NO_ITEMS : task.networks.map(leanAttachment)
  lean.genericResources = sharedIfEmpty(task.genericResources)
  if (task.annotations !== undefined) lean.annotations = leanAnnotations(task.annotations, old?.annotations)
  if (task.status !== undefined) lean.status = leanStatus(task.status)
  return lean
}

/** Applies leanTask() to an object that was read from disk or a snapshot. Other kinds are returned unchanged. */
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

function leanAttachment(attachment: NetworkAttachment): NetworkAttachment {
  const { networkId, aliases, driverOptions } = attachment
  return {
    ...attachment,
    networkId: sharedText(networkId),
    aliases: sharedIfEmpty(aliases),
    driverOptions: Object.keys(driverOptions).length === 0 ? NO_LABELS : driverOptions,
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
