import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import type { Resources, ServiceRow } from '../../../api/dashboard/live.ts'
import { shortDigests } from '../../../api/dashboard/short-digests.ts'
import type { Service } from '../../../api/engine/swarm-json.ts'
import { deploymentsOf } from '../../model/deployments.ts'
import { failureReason, isAtRest, isUpdating, shortFailure } from '../../model/health.ts'
import { replicaCount, shortName, type ServiceSummary, type Slot } from '../../model/overview.ts'
import { displayed, specChanges } from '../../model/spec-changes.ts'
import { counted, duration, size, timeOfDay } from '../../model/format.ts'
import { stackPath } from '../../model/stacks.ts'
import { linkTo, useDashboard, useGet, useLoad, useLogs, useHasRole, usePoll } from '../dashboard.ts'
import { LoadChart, RangeChoice } from '../load-chart.tsx'
import {
  Choice,
  Facts,
  FetchError,
  Gauge,
  Heading,
  HealthTag,
  Mark,
  Missing,
  More,
  Panel,
  SlotLink,
  Table,
} from '../components.tsx'
import { Diff } from '../plan.tsx'
import { SubjectTroubles } from '../trouble-list.tsx'
import { Edit, Restart, Scale, UpdateActions } from '../service-actions.tsx'
import { LogLines, logsLink, searchLink } from './logs.tsx'
import { Rollout } from './rollout.tsx'
import { Mounts, Variables } from './service-settings.tsx'
import type { Diagnosis } from '../../../features/diagnosis/model.ts'
import { DiagnosisCharts } from '../../../features/diagnosis/page/charts.tsx'
import { DeploymentTable, PathTable, TaskRequests } from '../../../features/diagnosis/page/figures.tsx'
import { isTroubled, namesCause, useDiagnosis, Verdict } from '../../../features/diagnosis/page/verdict.tsx'
import { Addresses } from '../../../features/ingress/page/routes.tsx'

/** Row limit of the task table. If there are more tasks, those that are not running come first. */
const ROWS_MAX = 100
const LAST_LINES = 8
/** Older errors are not marked as the cause of a task's end. Docker's default health check takes 90 s to fail. */
const CAUSE_AGE_MAX_MS = 120_000
const STACK_POLL_MS = 3_000
/** Left out of diffs, because this label only repeats the image. */
const IMAGE_LABEL = 'Labels.com.docker.stack.image'
const OUTCOMES = { completed: 'completed', rollback_completed: 'rolled back' } as Readonly<Record<string, string>>

export function ServiceView({ name }: { readonly name: string }): VNode {
  const summary = [...useDashboard().overview.services.values()].find(({ service }) => service.name === name)
  if (summary !== undefined) return <ServicePage summary={summary} />
  return (
    <Missing what={`service ${name}`}>
      <a class="button" href={searchLink({ name })}>
        Search its kept logs
      </a>
    </Missing>
  )
}

function ServicePage({ summary }: { readonly summary: ServiceSummary }): VNode {
  const { service } = summary
  const count = isAtRest(summary.health) ? undefined : replicaCount(summary)
  const { isStale } = useDashboard()
  const { value: diagnosis, error } = useDiagnosis(service.id)
  const mayScale = useHasRole('operator')
  // `whole` is the full service object from the API. The role check fails only if the host is no manager.
  const { value: whole } = useGet(useHasRole('viewer') ? `/services/${service.id}` : undefined, service.version)
  return (
    <>
      <Heading
        title={
          <>
            <ServiceName service={service} /> <HealthTag summary={summary} />
          </>
        }
        text={
          <>
            {isStale && 'Last known: '}
            {count !== undefined && `${count} · `}
            <code>{shortDigests(whole?.Spec?.TaskTemplate?.ContainerSpec?.Image ?? service.image)}</code>
          </>
        }
      >
        {mayScale && service.replicas !== undefined && <Scale service={service} />}
        <a class="button" href={logsLink([service.name])}>
          Logs
        </a>
        {!isUpdating(service) && <UpdateActions service={service} />}
        <Restart service={service} />
        <Edit service={service}>Edit…</Edit>
      </Heading>
      <SubjectTroubles id={service.id} isOpen={diagnosis === undefined || !namesCause(diagnosis)} />
      <FetchError what="The diagnosis" error={error} />
      {diagnosis && error === undefined && <Verdict diagnosis={diagnosis} isExplained={summary.health.reason !== ''} />}
      <div class="columns">
        <div class={diagnosis && isTroubled(diagnosis) ? 'troubled' : ''}>
          <LastLines summary={summary} />
          {isUpdating(service) && <Rollout summary={summary} />}
          {diagnosis && <DiagnosisCharts diagnosis={diagnosis} />}
          <Tasks summary={summary} diagnosis={diagnosis} />
          {diagnosis && <DeploymentTable diagnosis={diagnosis} />}
          {diagnosis && <PathTable diagnosis={diagnosis} />}
          {whole?.Spec && <Variables service={service} spec={whole.Spec} />}
          {whole?.Spec && <Mounts spec={whole.Spec} />}
        </div>
        <div>
          <ServiceLoad summary={summary} hasRangeChoice={diagnosis === undefined} />
          <Changes whole={whole} />
          <Addresses services={[service]} />
          <Updates service={service} />
          <Panel title="Each task">
            <Facts
              facts={{
                Reserved: describeResources(service.reserved),
                Limit: describeResources(service.limit),
              }}
            />
          </Panel>
        </div>
      </div>
    </>
  )
}

function Updates({ service: { update, updateRule, stack } }: { readonly service: ServiceRow }): VNode {
  const { session } = useDashboard()
  const { value } = usePoll(session, useHasRole('viewer') && stack !== '' ? stackPath(stack) : undefined, STACK_POLL_MS)
  const [newest] = deploymentsOf(value?.Revisions ?? [])
  const { parallelism, delayMs, order, failureAction, isOfUp } = updateRule
  return (
    <Panel title="Updates">
      <Facts
        facts={{
          'Last one':
            update === undefined
              ? 'none'
              : `${timeOfDay(update.startedMs)}, ${OUTCOMES[update.state] ?? update.message}`,
          ...(newest && { Stack: `revision ${newest.number}, ${newest.state}` }),
          'At a time': `${parallelism || 'all'}, ${duration(delayMs)} apart`,
          Order: order,
          ...(isOfUp
            ? { 'If shoal up fails': 'rollback', 'If another update fails': failureAction }
            : { 'On failure': failureAction }),
        }}
      />
      {newest?.state === 'failed' && <p class="failure">{newest.reason}</p>}
    </Panel>
  )
}

export function describeResources({ cpus, memoryBytes }: Resources): string {
  return (
    [...(cpus > 0 ? [counted(cpus, 'CPU')] : []), ...(memoryBytes > 0 ? [size(memoryBytes)] : [])].join(', ') || 'none'
  )
}

function ServiceName({ service }: { readonly service: ServiceRow }): VNode {
  return (
    <>
      {service.stack !== '' && (
        <>
          <a class="parent" href={linkTo('stack', service.stack)}>
            {service.stack}
          </a>{' '}
          <span class="dim">/</span>{' '}
        </>
      )}
      {shortName(service)}
    </>
  )
}

/** How the task behind a service's trouble ended, and what it printed last. */
function LastLines({ summary: { service, health, troubles } }: { readonly summary: ServiceSummary }): VNode | null {
  const { state } = useDashboard()
  const found = health.slot?.failures[0] ?? health.slot?.task ?? state.tasks.get(troubles[0]?.TaskID ?? '')
  const node = state.nodes.get(found?.nodeId ?? '')
  const task = node?.state === 'ready' ? found : undefined
  const { lines, error } = useLogs([], task ? [task.id] : [], LAST_LINES)
  if (task === undefined) return null
  return (
    <Panel title="Last lines" side={<a href={logsLink([service.name])}>All logs</a>}>
      <p class="outcome">
        {task.hasEnded ? <b class="failure">{failureReason(task, service)}</b> : <b>The task is {task.state}.</b>}{' '}
        <span class="dim">
          On {node?.name}, {task.hasEnded ? 'at' : 'since'} {timeOfDay(task.sinceMs)}.
        </span>
      </p>
      <LogLines
        lines={lines.slice(-LAST_LINES)}
        hasSources={false}
        marksSinceMs={task.hasEnded ? task.sinceMs - CAUSE_AGE_MAX_MS : 0}
      />
      {lines.length === 0 && <p class="dim">{error || 'It has written nothing'}</p>}
    </Panel>
  )
}

interface TasksProps {
  readonly summary: ServiceSummary
  readonly diagnosis: Diagnosis | undefined
}

function Tasks({ summary: { service, slots }, diagnosis }: TasksProps): VNode {
  const { state, overview, nowMs } = useDashboard()
  const [which, setWhich] = useState<'current' | 'ended'>('current')
  const ordered =
    slots.length > ROWS_MAX
      ? slots.toSorted((one, other) => Number(one.phase === 'running') - Number(other.phase === 'running'))
      : slots
  const all =
    which === 'current'
      ? ordered.map(slot => ({ slot, task: slot.task }))
      : [...overview.slots.values()]
          .filter(slot => slot.service.id === service.id)
          .flatMap(slot => slot.attempts.filter(({ hasEnded }) => hasEnded).map(task => ({ slot, task })))
          .sort((one, other) => other.task.sinceMs - one.task.sinceMs)
  const rows = all.slice(0, ROWS_MAX)
  useLoad(
    rows.flatMap(({ task }) => (task.phase === 'running' ? [`task:${task.id}`] : [])),
    [`service:${service.id}`],
  )
  const hasRequests = diagnosis?.IsRouted === true && which === 'current'
  const columns = ['Task', 'Version', 'Node', 'CPU', 'Memory', ...(hasRequests ? ['95th percentile'] : []), 'State']
  const side = <Choice label="Which tasks" options={['current', 'ended']} value={which} onChange={setWhich} />
  return (
    <Panel title="Tasks" side={side}>
      <Table label="Tasks" columns={columns}>
        {rows.map(({ slot, task }) => {
          const sample = task.phase === 'running' ? state.latest.get(`task:${task.id}`) : undefined
          return (
            <tr key={which === 'current' ? slot.key : task.id}>
              <th scope="row">
                {which === 'current' ? (
                  <SlotLink slot={slot} />
                ) : (
                  <a class="slot-link" href={linkTo('task', slot.key)}>
                    <Mark phase={task.phase} />
                    {slot.name}
                  </a>
                )}
              </th>
              <td class={task.isCurrent && isUpdating(service) ? 'change' : 'dim'}>
                {task.isCurrent ? 'current' : 'older'}
              </td>
              <td>
                {task.nodeId === '' ? (
                  '–'
                ) : (
                  <a href={linkTo('node', task.nodeId)}>{state.nodes.get(task.nodeId)?.name ?? task.nodeId}</a>
                )}
              </td>
              <td>{sample?.[1].toFixed(2) ?? '–'}</td>
              <td>{sample ? size(sample[2]) : '–'}</td>
              {hasRequests && <TaskRequests diagnosis={diagnosis} taskId={task.id} />}
              <td class="dim wrap narrow">
                {task.phase === 'failed' ? shortFailure(task, service) : task.state}, {duration(nowMs - task.sinceMs)}
                {task.hasEnded && ' ago'}
                {which === 'current' && <SlotNote slot={slot} />}
              </td>
            </tr>
          )
        })}
      </Table>
      <More count={all.length - rows.length} />
    </Panel>
  )
}

/** Adds context to the state of a slot's newest task: stale data, the previous failure, or the task's error. */
function SlotNote({ slot: { phase, task, failures, service } }: { readonly slot: Slot }): VNode | null {
  if (phase === 'unknown') return <div>as last reported</div>
  const [failure] = failures
  if (failure !== undefined && failure !== task)
    return <div class="failure">last attempt: {shortFailure(failure, service)}</div>
  return task.error === '' || task.hasEnded ? null : <div>{task.error}</div>
}

/** The total load of the service's tasks, which workers and nodes of earlier versions also report. */
function ServiceLoad({
  summary: { service, running },
  hasRangeChoice,
}: {
  readonly summary: ServiceSummary
  readonly hasRangeChoice: boolean
}): VNode {
  const { state } = useDashboard()
  const [latest, samples] = [state.latest.get(`service:${service.id}`), state.history.get(`service:${service.id}`)]
  return (
    <Panel title="Load of all tasks" side={hasRangeChoice && <RangeChoice />}>
      <Gauge value={latest?.[1].toFixed(2) ?? '–'} text="CPUs">
        <LoadChart samples={samples} of="CPU" reserved={service.reserved.cpus * running} />
      </Gauge>
      <Gauge value={latest ? size(latest[2]) : '–'} text="memory">
        <LoadChart samples={samples} of="memory" reserved={service.reserved.memoryBytes * running} />
      </Gauge>
    </Panel>
  )
}

/**
 * The diff between the service's previous and current spec. Only administrators get full specs, since environment
 * variables may hold secrets.
 */
function Changes({ whole }: { readonly whole: Service | undefined }): VNode | null {
  if (!useHasRole('admin') || !whole?.PreviousSpec) return null
  return (
    <Panel title="Last change">
      <Diff
        changes={specChanges(whole.PreviousSpec, whole.Spec)
          .filter(({ path }) => path !== IMAGE_LABEL)
          .map(displayed)}
      />
    </Panel>
  )
}
