/** A diagnosis's figures by deployment, path and task. */
import type { VNode } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { counted, latency, percent, size } from '../../../dashboard/model/format.ts'
import { linkTo, useDashboard } from '../../../dashboard/page/dashboard.ts'
import { Panel, Table, When } from '../../../dashboard/page/components.tsx'
import { request } from '../../../dashboard/page/session.ts'
import { requestsLink } from '../../../dashboard/page/views/logs.tsx'
import type { Diagnosis, Figures, RequestFigures } from '../model.ts'

const DEPLOYMENTS_MAX = 5
const PATHS_MAX = 8
/** A stack's page asks about this many services, and this often, since each question goes to all nodes. */
const SERVICES_MAX = 6
const REFRESH_MS = 30_000

interface Measure {
  readonly name: string
  /** Undefined if it was not observed. */
  readonly textOf: (figures: Figures) => string | undefined
}

const REQUEST_MEASURES: readonly Measure[] = [
  { name: '95th percentile', textOf: ({ P95Ms }) => optional(P95Ms, latency) },
  { name: 'Errors', textOf: ({ Errors, Requests }) => shareOf(Errors, Requests) },
  { name: 'Unanswered', textOf: ({ Unanswered, Requests }) => shareOf(Unanswered, Requests) },
]
const RESOURCE_MEASURES: readonly Measure[] = [
  { name: 'Throttled', textOf: ({ Throttled }) => optional(Throttled, percent) },
  { name: 'Memory peak', textOf: ({ MemoryPeakBytes }) => optional(MemoryPeakBytes, size) },
  { name: 'Kills', textOf: figures => optional(figures.LimitKills, () => `${killsOf(figures)}`) },
]

function optional(value: number | undefined, print: (value: number) => string): string | undefined {
  return value === undefined ? undefined : print(value)
}

/** With two digits, so that a few failures among many requests do not read as none. */
function shareOf(count: number, all: number): string | undefined {
  return all === 0 ? undefined : `${Number(((100 * count) / all).toPrecision(2))} %`
}

export function killsOf({ LimitKills = 0, HostKills = 0 }: Figures): number {
  return LimitKills + HostKills
}

function unbroken(text: string): string {
  return text.replace(' ', '\u00a0')
}

/** `70 ms → 1.2 s`, or one value if it has not changed. */
function changeText({ textOf }: Measure, before: Figures | undefined, after: Figures): string {
  const from = before && textOf(before)
  const to = textOf(after) ?? '–'
  return from === undefined || from === to ? to : `${unbroken(from)} → ${unbroken(to)}`
}

/** The numbers of errors and unanswered requests, as links to those requests. */
export function Failures({ service, figures }: { readonly service: string; readonly figures: RequestFigures }): VNode {
  const { Errors, Unanswered } = figures
  return (
    <>
      {Errors > 0 && (
        <>
          {', '}
          <a class="link failure" href={requestsLink(service, 'errors')}>
            {counted(Errors, 'error')}
          </a>
        </>
      )}
      {Unanswered > 0 && (
        <>
          {', '}
          <a class="link warning" href={requestsLink(service, 'unanswered')}>
            {Unanswered.toLocaleString('en')} unanswered
          </a>
        </>
      )}
    </>
  )
}

/** A table cell with a task's recent requests. */
export function TaskRequests({ diagnosis, taskId }: { readonly diagnosis: Diagnosis; readonly taskId: string }): VNode {
  const figures = diagnosis.Tasks.find(({ ID }) => ID === taskId)?.Figures
  if (!figures?.Requests) return <td>–</td>
  return (
    <td class="wrap narrow">
      {figures.P95Ms === undefined ? counted(figures.Requests, 'request') : latency(figures.P95Ms)}
      <Failures service={diagnosis.Service.Name} figures={figures} />
    </td>
  )
}

export function DeploymentTable({ diagnosis }: { readonly diagnosis: Diagnosis }): VNode | null {
  const { Deployments } = diagnosis
  const measures = [...REQUEST_MEASURES, ...RESOURCE_MEASURES].filter(({ textOf }) =>
    Deployments.some(({ Figures }) => textOf(Figures) !== undefined),
  )
  if (measures.length === 0) return null
  const rows = Deployments.map(({ At, Revision, Figures }, at) => (
    <tr key={At}>
      <th scope="row">
        <div>{Revision === undefined ? 'Other change' : `Revision ${Revision}`}</div>
        <small>
          <When time={At} />
        </small>
      </th>
      {measures.map(measure => (
        <td>{changeText(measure, Deployments[at - 1]?.Figures, Figures)}</td>
      ))}
    </tr>
  ))
  return (
    <Panel title="Deployments" side="before → after">
      <div class="comparison">
        <Table isStacked label="Deployments" columns={['Deployment', ...measures.map(({ name }) => name)]}>
          {rows.slice(-DEPLOYMENTS_MAX).toReversed()}
        </Table>
      </div>
    </Panel>
  )
}

export function PathTable({ diagnosis: { Service, Paths } }: { readonly diagnosis: Diagnosis }): VNode | null {
  if (Paths.length === 0) return null
  return (
    <Panel title="Paths" side="in the last hour, most time first">
      <Table isStacked label="Paths" columns={['Path', 'Median', '95th percentile', 'Count']}>
        {Paths.slice(0, PATHS_MAX).map(({ Path, Figures }) => (
          <tr key={Path}>
            <th scope="row" class="wrap">
              <code>{Path}</code>
            </th>
            <td>{optional(Figures.MedianMs, latency) ?? '–'}</td>
            <td>{optional(Figures.P95Ms, latency) ?? '–'}</td>
            <td>
              {counted(Figures.Requests, 'request')}
              <Failures service={Service.Name} figures={Figures} />
            </td>
          </tr>
        ))}
      </Table>
    </Panel>
  )
}

/** The diagnoses of some services, without those that cannot be read. */
export function useDiagnoses(serviceIds: readonly string[]): readonly Diagnosis[] {
  const { session, nowMs } = useDashboard()
  const [diagnoses, setDiagnoses] = useState<readonly Diagnosis[]>([])
  const ids = serviceIds.slice(0, SERVICES_MAX)
  useEffect(() => {
    const controller = new AbortController()
    const read = async (id: string): Promise<readonly Diagnosis[]> =>
      request(session, 'GET', `/shoal/services/${id}/why`, undefined, controller.signal).then(
        diagnosis => [diagnosis],
        () => [],
      )
    void Promise.all(ids.map(read)).then(all => controller.signal.aborted || setDiagnoses(all.flat()))
    return () => controller.abort()
  }, [ids.join(), Math.floor(nowMs / REFRESH_MS)])
  return diagnoses
}

/** What a revision of its stack changed for a service's visitors; nothing if none has come since. */
export function RevisionEffect({
  diagnosis,
  revision,
}: {
  readonly diagnosis: Diagnosis
  readonly revision: number
}): VNode | null {
  const { Service, Deployments } = diagnosis
  const at = Deployments.findIndex(({ Revision }) => Revision === revision)
  const after = Deployments[at]?.Figures
  if (!after?.Requests) return null
  const changes = REQUEST_MEASURES.map(
    measure => `${measure.name.toLowerCase()} ${changeText(measure, Deployments[at - 1]?.Figures, after)}`,
  )
  return (
    <p>
      <a class="link" href={linkTo('service', Service.Name)}>
        {Service.Name}
      </a>
      : {changes.join(', ')}
    </p>
  )
}
