import type { ComponentChildren, VNode } from 'preact'
import { withGaps } from '../../../dashboard/model/chart-lines.ts'
import { counted, duration, latency, percent, size } from '../../../dashboard/model/format.ts'
import { Chart, type Line } from '../../../dashboard/page/chart.tsx'
import { Panel } from '../../../dashboard/page/components.tsx'
import { useDashboard } from '../../../dashboard/page/dashboard.ts'
import { RangeChoice } from '../../../dashboard/page/load-chart.tsx'
import { requestsLink } from '../../../dashboard/page/views/logs.tsx'
import type { Diagnosis, SeriesPoint } from '../model.ts'
import { Failures, killsOf } from './figures.tsx'

type Lines = readonly Line<SeriesPoint>[]

/** How long the figures of a step take to reach the page. */
const DELAY_MS = 15_000

const TIME_LINES: Lines = [
  { label: '95th percentile', colour: 'accent', style: 'area', valueOf: ({ P95Ms }) => P95Ms },
  { label: 'median', colour: 'dim', valueOf: ({ MedianMs }) => MedianMs },
]
const CPU_LINES: Lines = [
  { label: 'used', colour: 'accent', style: 'area', valueOf: ({ CPUs }) => CPUs },
  { label: 'limit', colour: 'failure', style: 'dashed', valueOf: ({ CPULimit }) => CPULimit },
  { label: 'throttled', colour: 'warning-mark', style: 'share', valueOf: ({ Throttled }) => Throttled },
]
const MEMORY_LINES: Lines = [
  { label: 'peak', colour: 'accent', style: 'area', valueOf: ({ MemoryPeakBytes }) => MemoryPeakBytes },
  { label: 'limit', colour: 'failure', style: 'dashed', valueOf: ({ MemoryLimitBytes }) => MemoryLimitBytes },
  {
    label: 'kills',
    colour: 'failure',
    style: 'dots',
    valueOf: point => (killsOf(point) > 0 ? (point.MemoryPeakBytes ?? 0) : undefined),
    textOf: point => `${killsOf(point)}`,
  },
]

/** A service's requests, response times, CPU and memory over time, each with its recent figures. */
export function DiagnosisCharts({ diagnosis }: { readonly diagnosis: Diagnosis }): VNode {
  const { nowMs } = useDashboard()
  const { Service, IsRouted, Recent, Deployments, Series } = diagnosis
  const { Requests, P95Ms, CPUs, Throttled, MemoryPeakBytes } = Recent.Figures
  const kills = killsOf(Recent.Figures)
  // A point stands at the end of its step, so that no effect of a deployment is drawn before its mark.
  const rows = withGaps(Series.Points, ({ At }) => Date.parse(At) + Series.StepMs, Series.StepMs)
  const marks = Deployments.map(({ At, Revision }) => ({
    atMs: Date.parse(At),
    label: Revision ? `rev. ${Revision}` : 'update',
  }))
  const chart = (title: string, unit: 'number' | 'ms' | 'bytes', lines: Lines, recent: ComponentChildren): VNode => (
    <div>
      <h3>
        {title} <small>{recent}</small>
      </h3>
      <Chart label={title} range={Series.Range} {...{ unit, rows, lines, marks }} />
    </div>
  )
  const requests = (
    <>
      <a class="link" href={requestsLink(Service.Name, 'all')}>
        {Requests === 0 && diagnosis.UnreadNodes.length > 0 ? 'not counted' : counted(Requests, 'request')}
      </a>
      <Failures service={Service.Name} figures={Recent.Figures} />
    </>
  )
  const cpu = [CPUs?.toFixed(2), Throttled && `throttled ${percent(Throttled)}`]
  const memory = [MemoryPeakBytes && `peak ${size(MemoryPeakBytes)}`, kills && counted(kills, 'kill')]
  return (
    <Panel title={IsRouted ? 'Requests and resources' : 'Resources'} side={<RangeChoice />}>
      <div class="charts">
        {IsRouted && chart('Requests a minute', 'number', requestLines(Series, nowMs), requests)}
        {IsRouted &&
          chart('Response time', 'ms', TIME_LINES, P95Ms !== undefined && `95 % of answers within ${latency(P95Ms)}`)}
        {chart('CPUs of a task', 'number', CPU_LINES, cpu.filter(Boolean).join(', '))}
        {chart('Memory of a task', 'bytes', MEMORY_LINES, memory.filter(Boolean).join(', '))}
      </div>
      <p class="legend">
        The figures above the charts are of the last {duration(Recent.Seconds * 1000)}. Vertical lines are deployments.
      </p>
    </Panel>
  )
}

function requestLines({ StepMs, Points }: Diagnosis['Series'], nowMs: number): Lines {
  // The step that is still being counted would look like a drop in requests.
  const isPartial = ({ At }: SeriesPoint): boolean => Points.length > 1 && Date.parse(At) + StepMs + DELAY_MS > nowMs
  const line = (label: string, field: 'Requests' | 'Errors' | 'Unanswered', colour: Line<never>['colour']): Lines =>
    field === 'Requests' || Points.some(point => point[field] > 0)
      ? [
          {
            label,
            colour,
            style: 'area',
            valueOf: point => (isPartial(point) ? undefined : (point[field] * 60_000) / StepMs),
          },
        ]
      : []
  return [
    ...line('all', 'Requests', 'accent'),
    ...line('unanswered', 'Unanswered', 'warning-mark'),
    ...line('errors', 'Errors', 'failure'),
  ]
}
