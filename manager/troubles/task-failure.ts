import { nodeName } from '../../src/api/dashboard/rows.ts'
import type { Task } from '../../src/api/generated/objects.ts'
import { restartPolicyOf } from '../../src/api/swarm/defaults.ts'
import { killCauseIn, killReasonIn, killRemedy } from '../../src/api/swarm/trouble/memory-kill.ts'
import { exitIn, hostEndOf } from '../../src/api/swarm/status-messages.ts'
import { hasEndedByItself, isOutOfMemory, stateOf } from '../../src/api/swarm/task-state.ts'
import { safeError } from '../../src/api/swarm/trouble/new-trouble.ts'
import type { StoreView } from '../store/object-store.ts'

const EXIT_CODE_MEANINGS: Readonly<Record<string, string>> = {
  126: 'its command is not executable',
  127: 'command not found',
  132: 'illegal instruction',
  134: 'aborted',
  137: 'killed',
  139: 'segmentation fault',
  143: 'terminated',
}

export interface Explanation {
  readonly cause: string
  readonly remedy: string
}

/** Describes why a task failed, and the remedy. @param which the subject of the first sentence */
export function explainFailure(view: StoreView, task: Task, which = 'Its last task'): Explanation {
  const { cause, remedy } = explainError(view, task, which)
  return { cause: `${cause} ${taskDetails(task)}`, remedy }
}

/** Says why the restart policy leaves the slot of a failed or stopped task empty. */
export function whyNotRestarted(task: Task): string {
  if (restartPolicyOf(task.spec?.restart).condition === 'none') return 'Its restart policy allows no restart.'
  const isOwnFault = hasEndedByItself(task) && hostEndOf(task) === undefined
  const rule = isOwnFault ? '' : ': as in Swarm, each reboot, drain or lost node uses one'
  return `Its restart policy allows no further attempt${rule}.`
}

/** Describes a task's health check output and its image, with a short digest because versions may share a tag. */
export function taskDetails({ status, spec }: Task): string {
  const health = status?.healthOutput === undefined ? '' : `The health check printed: "${status.healthOutput}". `
  return `${health}Image: ${(spec?.container?.image ?? '').replace(/(@sha256:\w{12})\w+$/, '$1')}.`
}

function explainError(view: StoreView, task: Task, which: string): Explanation {
  const service = task.serviceAnnotations?.name ?? task.serviceId
  const node = view.get('node', task.nodeId)
  const who = `${which}${node === undefined ? '' : `, on ${nodeName(node)},`}`
  const error = task.status?.err ?? ''
  const { status, isUnhealthy = false } = exitIn(error) ?? {}
  const logs = `See why in "shoal service logs ${service}".`
  const hostEnd = hostEndOf(task)
  if (hostEnd !== undefined)
    return {
      cause: `${who} was ${hostEnd}, and did not fail by itself.`,
      remedy: 'Check that it has left no work half done.',
    }
  if (stateOf(task) === 'complete')
    return {
      cause: `${who} ended at once with exit status 0.`,
      remedy: `Keep its program in the foreground, or make it a job if it is meant to end. ${logs}`,
    }
  const hasLogin = stateOf(task) === 'rejected' && Boolean(task.spec?.container?.registryAuth)
  const renew =
    ' If its registry login has expired, log in and run ' + `"shoal service update --with-registry-auth ${service}".`
  if (status === undefined)
    return {
      cause: `${who} ${stateOf(task) === 'rejected' ? 'could not start' : 'failed'}. ${safeError(error)}`,
      remedy:
        `Correct what the error names; "shoal service ps --no-trunc ${service}" has all of it.` +
        (hasLogin ? renew : ''),
    }
  if (isOutOfMemory(task))
    return {
      cause: `${who} was killed for memory, with exit status ${status}: ${killReasonIn(error)}.`,
      remedy: killRemedy(killCauseIn(error), service),
    }
  if (isUnhealthy)
    return {
      cause: `${who} failed its health check, and was stopped with exit status ${status}.`,
      remedy:
        `${task.status?.healthOutput === undefined ? logs : 'Correct what the check reports.'} ` +
        'If it only starts slowly, raise --health-start-period.',
    }
  const meaning = EXIT_CODE_MEANINGS[status]
  return { cause: `${who} ended with exit status ${status}${meaning ? ` (${meaning})` : ''}.`, remedy: logs }
}
