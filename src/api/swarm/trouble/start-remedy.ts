/** Names the setting that would have allowed a start that has failed, in case the program is right and only unusual. */
import type { FailureKind, Service, Task } from '../../generated/objects.ts'
import { CHECK_RESPONSES_LABEL, PROGRESS_TIMEOUT_LABEL, WARM_UP_LABEL } from '../labels/update-labels.ts'
import { isComposeService } from '../stack.ts'
import { exitIn } from '../status-messages.ts'
import { stateOf } from '../task-state.ts'

export const ERRORS_REMEDY =
  `If the errors end by themselves, raise the label ${WARM_UP_LABEL}. If they are meant, answer 503 with ` +
  `Retry-After, or set ${CHECK_RESPONSES_LABEL}=false.`

/**
 * @param neighbour a service of its stack that is starting, and that it does not depend on
 * @returns undefined if no setting helps, or if the task's error names it
 */
export function remedyFor(
  service: Service,
  cause: FailureKind,
  task: Task | undefined,
  neighbour?: string,
): string | undefined {
  if (cause === 'http-errors') return ERRORS_REMEDY
  if (cause === 'no-progress') {
    const output = task?.status?.healthOutput
    const check = output === undefined ? '' : `Correct what its health check reports: "${output}". `
    return `${check}If it only needs more time, raise the label ${PROGRESS_TIMEOUT_LABEL}.`
  }
  if (cause === 'dependency') return undefined
  if (task === undefined) return undefined
  const isCompose = isComposeService(service.spec?.annotations)
  if (stateOf(task) === 'complete') return isCompose ? ENDS_BY_ITSELF.compose : ENDS_BY_ITSELF.swarm
  const { err = '', initializing } = task.status ?? {}
  const isUnhealthy = err === '' ? initializing === false : exitIn(err)?.isUnhealthy === true
  if (!isUnhealthy)
    return neighbour && exitIn(err) && `If it needs ${neighbour}, which was still starting, add that to its depends_on.`
  const period = isCompose ? 'healthcheck.start_period' : '--health-start-period'
  const slow = `Correct what its health check reports or, if it only starts slowly, raise ${period}.`
  if (task.spec?.container?.healthcheck?.test.length) return slow
  const off = isCompose ? '"healthcheck: {disable: true}"' : '--no-healthcheck'
  return `${slow} The health check comes from its image: if it does not fit this command, set ${off}.`
}

const ENDS_BY_ITSELF = {
  compose:
    'If it is meant to run once, set "restart: on-failure". If it is meant to exit and start again, set ' +
    'deploy.update_config.monitor below its run time.',
  swarm:
    'If it is meant to run once, make it a job. If it is meant to exit and start again, set --update-monitor below ' +
    'its run time.',
}
