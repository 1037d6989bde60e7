import type { FeatureWork, ManagerFeature } from '../../../../manager/feature/feature.ts'
import { MANAGER_READ, MANAGER_WRITE, unaryRpc } from '../../../../manager/feature/rpc.ts'
import type { StoreTx, StoreView } from '../../../../manager/store/object-store.ts'
import { ONE_OFFS_RPC } from '../../../api/generated/methods.ts'
import type { Task } from '../../../api/generated/objects.ts'
import { isOneOff } from '../../../api/swarm/one-off.ts'
import { compareTaskStates } from '../../../api/swarm/task-state.ts'
import { ShoalError } from '../../../base/errors.ts'
import { createId } from '../../../base/ids.ts'
import { cancellationOf } from '../../../base/rpc.ts'
import { createOneOff } from './create-one-off.ts'
import { OneOffReaper } from './one-off-reaper.ts'

interface OneOffWork extends FeatureWork {
  readonly reaper: OneOffReaper
}

/** The manager side of one-off tasks, which run a command once with a service's spec. */
export const ONE_OFF_TASKS: ManagerFeature<OneOffWork> = {
  name: 'one-off-tasks',
  lead: () => {
    const reaper = new OneOffReaper()
    return { reaper, reconcilers: [reaper] }
  },
  rpcs: ({ store, clock, random }, work) => [
    unaryRpc(ONE_OFFS_RPC.create, MANAGER_WRITE, async (request, context) => {
      const made = { id: createId(random), nowMs: clock.nowMs() }
      return { task: await store.update(tx => createOneOff(tx, request, made), cancellationOf(context)) }
    }),
    unaryRpc(ONE_OFFS_RPC.start, MANAGER_WRITE, async ({ id }, context) => ({
      task: await store.update(tx => advanceDesiredState(tx, id, 'running'), cancellationOf(context)),
    })),
    unaryRpc(ONE_OFFS_RPC.renew, MANAGER_READ, ({ id }) => {
      const task = findOneOff(store.view(), id)
      work().reaper.renew(task.id, clock.nowMs())
      return { task }
    }),
    unaryRpc(ONE_OFFS_RPC.remove, MANAGER_WRITE, async ({ id }, context) => ({
      task: await store.update(tx => advanceDesiredState(tx, id, 'remove'), cancellationOf(context)),
    })),
  ],
}

function advanceDesiredState(tx: StoreTx, ref: string, desiredState: 'running' | 'remove'): Task {
  const task = findOneOff(tx, ref)
  if (compareTaskStates(task.desiredState, desiredState) >= 0) return task
  tx.update('task', { ...task, desiredState })
  return { ...task, desiredState }
}

/** Finds a one-off task by name, id or id prefix. */
function findOneOff(view: StoreView, ref: string): Task {
  const exact = view.get('task', ref)
  const found = (exact === undefined ? view.list('task') : [exact]).filter(
    task => isOneOff(task) && ref !== '' && (task.id.startsWith(ref) || task.annotations?.name === ref),
  )
  if (found.length > 1)
    throw new ShoalError('invalid-argument', 'ambiguous-reference', `${found.length} one-off tasks begin with ${ref}`)
  if (found[0] === undefined) throw new ShoalError('not-found', 'object-not-found', `one-off task ${ref} not found`)
  return found[0]
}
