import type { StoreEvent, WatchMessage, WatchRequest } from '../../src/api/generated/control.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { dataBytesOf } from '../store/change-history.ts'
import type { ObjectStore, StoreChange } from '../store/object-store.ts'
import { redactObject } from './redact-object.ts'

/**
 * After this many changes that do not match, a watcher gets the present version alone, so that it can resume from a
 * version that is still held.
 */
const SILENT_CHANGES_MAX = 512
/** Of other kinds than tasks, of which fewer are held once they are old. */
const SILENT_OTHERS_MAX = 128
/** Limits of one message, far below the transport's: events, and bytes of config data. */
const MESSAGE_EVENTS_MAX = 200
const MESSAGE_DATA_BYTES_MAX = 2 ** 20

/**
 * Streams the changes that match the request, from now on or after a version. A message has changes of one version.
 * @throws ShoalError `lagged` (resource-exhausted) when changes were missed: list again, and watch from now on
 */
export async function* watchObjects(
  store: ObjectStore,
  request: WatchRequest,
  signal: AbortSignal,
): AsyncIterable<WatchMessage> {
  const view = store.view()
  const clusterId = view.cluster()?.id ?? ''
  const start = request.resumeFrom ?? view.version
  // The leader has every acknowledged change, so a higher version comes from another cluster or another fork.
  if (request.resumeFrom !== undefined && (request.clusterId !== clusterId || start > view.version))
    throw new ShoalError(
      'resource-exhausted',
      'lagged',
      `version ${start} is none of this cluster's, which is at ${view.version}; list again, then watch from now on`,
    )
  yield { events: [], version: start, clusterId }
  let silent = 0
  let silentOthers = 0
  for await (const { version, atMs, changes } of store.watchAfter(start, signal, request.kinds)) {
    const wanted = changes.filter(change => isWanted(change, request))
    silent += changes.length
    silentOthers += changes.filter(({ kind }) => kind !== 'task').length
    if (wanted.length === 0 && silent < SILENT_CHANGES_MAX && silentOthers < SILENT_OTHERS_MAX) continue
    silent = silentOthers = 0
    const messages = portions(wanted).map(portion => portion.map(change => eventOf(change, atMs, request)))
    for (const events of messages.slice(0, -1)) yield { events, version: 0, clusterId }
    yield { events: messages.at(-1) ?? [], version, clusterId }
  }
}

function isWanted({ kind, action }: StoreChange, { kinds, actions }: WatchRequest): boolean {
  // Only its feature knows what is confidential in a payload.
  if (kind === 'resource') return false
  return (kinds.length === 0 || kinds.includes(kind)) && (actions.length === 0 || actions.includes(action))
}

function eventOf(change: StoreChange, atMs: number, { includeOldObject }: WatchRequest): StoreEvent {
  const event = { action: change.action, object: redactObject(change.kind, change.object), atMs }
  return change.old === undefined || !includeOldObject
    ? event
    : { ...event, oldObject: redactObject(change.kind, change.old) }
}

function portions(changes: readonly StoreChange[]): readonly (readonly StoreChange[])[] {
  const all: StoreChange[][] = []
  let bytes = 0
  for (const change of changes) {
    const last = all.at(-1)
    bytes += dataBytesOf(change)
    if (last === undefined || last.length === MESSAGE_EVENTS_MAX || bytes > MESSAGE_DATA_BYTES_MAX) {
      all.push([change])
      bytes = dataBytesOf(change)
    } else last.push(change)
  }
  return all
}
