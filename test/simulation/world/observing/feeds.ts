/** Readers that keep a copy of the cluster from a stream of changes. The copy must follow the store. */
import type { StoreView } from '../../../../manager/store/object-store.ts'
import { MANAGER_ADMIN_RPC } from '../../../../src/api/generated/methods.ts'
import type { RowChanges } from '../../../../src/api/dashboard/live.ts'
import { streamOf } from '../../../../src/base/rpc.ts'
import type { WatchPosition } from '../../../../src/http/routes/control-backend.ts'
import { ignoreFailure } from '../commands.ts'
import type { World } from '../world.ts'

const FOLLOW_MS = 25_000
/** The time for a change to reach a reader, in a cluster without faults. */
const LAG_MS = 3_000
const RECONNECT_MS = 1_000

/** By id: the version of each object. */
type Copy = Map<string, number>

/** The stream is cut now and then, and resumed at another manager. No event may be lost or come twice. */
export async function followEvents(world: World): Promise<void> {
  const copy: Copy = new Map()
  let position: WatchPosition | undefined
  let start: StoreView | undefined
  const read = async (signal: AbortSignal): Promise<void> => {
    for await (const { events, ...reached } of world.control().watch(position, signal)) {
      start ??= world.view
      for (const { action, object } of events) {
        const { id = '', meta } = object?.service ?? {}
        if (id === '') continue
        if (action !== 'remove' && (meta?.version ?? 0) <= (copy.get(id) ?? 0))
          world.violate('AcknowledgedLasts', `docker events repeats version ${meta?.version} of a service`)
        if (action === 'remove') copy.delete(id)
        else copy.set(id, meta?.version ?? 0)
      }
      position = reached
    }
  }
  const follow = async (signal: AbortSignal): Promise<void> => {
    for (; ; await world.clock.sleep(RECONNECT_MS, signal))
      await world.forAtMost(world.dice.between(LAG_MS, FOLLOW_MS), read).catch(ignoreFailure)
  }
  await compare(world, 'docker events', copy, follow, view =>
    view.list('service').filter(({ meta }) => (meta?.version ?? 0) > (start?.version ?? Infinity)),
  )
}

export async function followDashboard(world: World): Promise<void> {
  const copy: Copy = new Map()
  const follow = async (signal: AbortSignal): Promise<void> => {
    for await (const { json } of world.stream(MANAGER_ADMIN_RPC.followRows, streamOf({}), signal)) {
      const { reset, nodes = [], services = [], tasks = [], removed = [] } = JSON.parse(json) as RowChanges
      if (reset) copy.clear()
      for (const { id, version } of [...nodes, ...services]) copy.set(id, version)
      for (const [id] of tasks) copy.set(id, 0)
      for (const id of removed) copy.delete(id)
    }
  }
  await compare(world, 'the dashboard', copy, follow, view => [
    ...view.list('node'),
    ...view.list('service'),
    // The rows of tasks have no version.
    ...view.list('task').flatMap(({ id, serviceId }) => (serviceId === '' ? [] : { id })),
  ])
}

/** Follows for a while. What has not changed in the last seconds must then be in the copy as it is in the store. */
async function compare(
  world: World,
  reader: string,
  copy: Copy,
  follow: (signal: AbortSignal) => Promise<void>,
  objectsOf: (view: StoreView) => readonly { readonly id: string; readonly meta?: { readonly version: number } }[],
): Promise<void> {
  const versions = (): Copy => new Map(objectsOf(world.view).map(({ id, meta }) => [id, meta?.version ?? 0]))
  let [before, known]: readonly [Copy, readonly string[]] = [new Map(), []]
  world.clock.after(FOLLOW_MS, () => ([before, known] = [versions(), [...copy.keys()]]))
  await world.forAtMost(FOLLOW_MS + LAG_MS, follow)
  if (!world.hasRecovered) return
  const after = versions()
  const isThere = (id: string): boolean => world.view.get('service', id) !== undefined
  for (const id of new Set([...before.keys(), ...known]))
    if (before.get(id) === after.get(id) && copy.get(id) !== after.get(id) && (after.has(id) || !isThere(id)))
      world.violate('StatusIsTrue', `${reader} has version ${copy.get(id)} of ${id}, and the store ${after.get(id)}`)
}
