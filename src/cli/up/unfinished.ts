/** What becomes of a revision whose command was interrupted, or has failed without a rollback. */
import type { StackRequest } from '../../api/engine/stack-json.ts'
import type { Service } from '../../api/engine/swarm-json.ts'
import { print, type CliContext } from '../cli-context.ts'
import { hasFailed, progressOf } from '../service/service-progress.ts'
import { sendRequest } from '../stack/deploy/deploy-to-shoal.ts'
import { tasksOf } from '../stack/deploy/watch-stack.ts'
import { report, type Rollout } from './follow-rollout.ts'
import { fallbackOf, unfinishedOf, type Revision, type StackState } from './stack-state.ts'

/** A revision that has been out this long without a stopped update is not rolled back for what fails later. */
const SETTLED_MS = 3_600_000

/**
 * With nothing to change: runs again the jobs that have failed and cannot be rolled back, since the cause may have
 * been outside.
 * @returns the rollout that an earlier command has left
 */
export async function resumeUnfinished(
  context: CliContext,
  stack: string,
  request: StackRequest,
  state: StackState,
  options: { readonly rollback: boolean; readonly withRegistryAuth: boolean },
): Promise<Pick<Rollout, 'revision' | 'before'> | undefined> {
  const { rollback, withRegistryAuth } = options
  const last = unfinishedOf(state)
  const unfinished = last === undefined || isSettled(context, last, state) ? undefined : last
  const mayGoBack = rollback && unfinished !== undefined && fallbackOf(state.revisions, unfinished.Number) !== undefined
  const again = (request.Services ?? []).filter(({ Name }) => {
    const { Spec, ServiceStatus: tasks } = state.services.find(each => each.Spec?.Name === Name) ?? {}
    if (Spec?.Mode?.ReplicatedJob != null || Spec?.Mode?.GlobalJob != null)
      return !mayGoBack && last !== undefined && !tasks?.RunningTasks && !tasks?.CompletedTasks
    // New credentials are no change in a plan.
    return withRegistryAuth
  })
  if (again.length > 0)
    await sendRequest(context, stack, { ...request, Services: again }, { prune: false, withRegistryAuth })
  if (unfinished === undefined) return undefined
  print(context, `Finishing revision ${unfinished.Number}, which was not seen to run`)
  return { revision: unfinished.Number, before: state.services.filter(service => !isTouched(service, unfinished)) }
}

/** Before a new deployment: confirms a revision that runs well, so that a rollback returns to it. */
export async function confirmUnfinished(context: CliContext, stack: string, state: StackState): Promise<void> {
  const unfinished = unfinishedOf(state)
  if (unfinished !== undefined && (await hasProvedItself(context, stack, unfinished, state)))
    await report(context, { stack, revision: unfinished.Number }, 'succeeded')
}

async function hasProvedItself(
  context: CliContext,
  stack: string,
  revision: Revision,
  state: StackState,
): Promise<boolean> {
  if (hasOpenUpdate(revision, state)) return false
  const tasks = await tasksOf(context, stack)
  const isOld = isSettled(context, revision, state)
  return state.services.every(service => {
    const own = tasks.filter(({ ServiceID }) => ServiceID === service.ID)
    const mayCrash = !isOld && isTouched(service, revision) && own.some(task => hasFailed(service, task))
    return progressOf(service, own, { ended: new Set() }).isDone && !mayCrash
  })
}

function isSettled({ clock }: CliContext, revision: Revision, state: StackState): boolean {
  return clock.nowMs() - Date.parse(revision.CreatedAt) > SETTLED_MS && !hasOpenUpdate(revision, state)
}

function hasOpenUpdate(revision: Revision, { services }: StackState): boolean {
  return services.some(each => isTouched(each, revision) && (each.UpdateStatus?.State ?? 'completed') !== 'completed')
}

function isTouched({ UpdatedAt = '' }: Service, { CreatedAt }: Revision): boolean {
  return Date.parse(UpdatedAt) >= Date.parse(CreatedAt)
}
