import type { Service, Task } from '../../src/api/generated/objects.ts'
import { replicasOf, restartPolicyOf } from '../../src/api/swarm/defaults.ts'
import { readDependsOnLabel } from '../../src/api/swarm/labels/depends-on.ts'
import { orReason } from '../../src/api/swarm/labels/label-values.ts'
import { mayComplete } from '../../src/api/swarm/service-lifetime.ts'
import { stackOf } from '../../src/api/swarm/stack.ts'
import { stateOf } from '../../src/api/swarm/task-state.ts'
import { MIN_READY_MS } from '../../src/api/swarm/trouble/crash-loop.ts'
import { onEligibleNodes } from '../store/eligible-nodes.ts'
import type { StoreView } from '../store/object-store.ts'
import { endedMs, startedMs } from './crash-history.ts'
import { MINUTE_MS, serviceSubject, type DetectionContext } from './finding.ts'
import type { ServiceTaskSummary } from './task-summary.ts'

/** Under `on-failure`, a task that ran longer than this counts as a long-running process, not a one-shot command. */
const ONE_SHOT_MAX_MS = 5 * MINUTE_MS

export interface ReplicaCount {
  readonly serving: number
  /** The desired number of replicas, excluding those that have finished their work. */
  readonly wanted: number
  /** The last task of each desired replica that has terminated and was not replaced. */
  readonly ended: readonly Task[]
  /** The counts as text for a trouble's title: "1 of 3 replicas serving". */
  readonly figure: string
}

/** Counts the replicas of a replicated or global service. */
export function countReplicas({ view, nowMs }: DetectionContext, summary: ServiceTaskSummary): ReplicaCount {
  const { service } = summary
  const isGlobal = service.spec?.global !== undefined
  const vacant = isGlobal ? onEligibleNodes(view, service, summary.vacant) : summary.vacant
  const ended = vacant.filter(task => !hasFinished(view, service, task))
  const wanted = isGlobal
    ? summary.serving + summary.starting.length + ended.length
    : Math.max(0, replicasOf(service.spec) - (vacant.length - ended.length))
  const serving = Math.min(wanted, summary.serving - summary.restartedMs.filter(ms => nowMs - ms < MIN_READY_MS).length)
  return { serving, wanted, ended, figure: `${serving} of ${wanted} replicas serving` }
}

/** Whether the task has exited with 0 because its work is done. */
export function hasFinished(view: StoreView, service: Service, task: Task): boolean {
  if (stateOf(task) !== 'complete') return false
  const isWorker =
    restartPolicyOf(task.spec?.restart).condition === 'on-failure' && endedMs(task) - startedMs(task) > ONE_SHOT_MAX_MS
  return (mayComplete(service) && !isWorker) || isAwaited(view, service)
}

/** Whether another service waits for this one to complete. */
function isAwaited(view: StoreView, service: Service): boolean {
  const serviceName = serviceSubject(service).name
  return view.list('service').some(({ spec }) => {
    const dependencies = orReason(() => readDependsOnLabel(spec?.annotations?.labels ?? {}))
    return (
      typeof dependencies !== 'string' &&
      dependencies.some(
        ({ name, condition }) =>
          condition === 'completed' && [name, `${stackOf(spec?.annotations)}_${name}`].includes(serviceName),
      )
    )
  })
}
