import type { VNode } from 'preact'
import type { LoadSample } from '../../api/dashboard/live.ts'
import { LOAD_RANGES, type LoadRange } from '../../api/dashboard/load-ranges.ts'
import { withGaps } from '../model/chart-lines.ts'
import { Chart } from './chart.tsx'
import { useDashboard } from './dashboard.ts'
import { Choice } from './components.tsx'

const RANGES = Object.keys(LOAD_RANGES) as LoadRange[]
/** Each measure's place in a sample, and its unit. */
const MEASURES = {
  CPU: { at: 1, unit: 'number' },
  memory: { at: 2, unit: 'bytes' },
  disk: { at: 3, unit: 'share' },
} as const

interface LoadChartProps {
  readonly samples: readonly LoadSample[] | undefined
  readonly of: keyof typeof MEASURES
  /** Each is drawn as a line, unless it is 0. */
  readonly capacity?: number
  readonly limit?: number
  readonly reserved?: number
}

export function LoadChart({ samples, of, capacity, limit, reserved }: LoadChartProps): VNode {
  const { range } = useDashboard().state
  const { at, unit } = MEASURES[of]
  if (samples === undefined) return <p class="chart empty">No samples yet</p>
  return (
    <Chart
      label={`Use of ${of}`}
      unit={unit}
      range={range}
      rows={withGaps(samples, ([atMs]) => atMs, LOAD_RANGES[range].stepMs)}
      lines={[
        { label: 'used', colour: 'accent', style: 'area', valueOf: sample => sample[at] },
        { label: 'reserved', colour: 'change', style: 'dashed', valueOf: () => reserved || undefined },
        { label: 'capacity', colour: 'dim', style: 'dashed', valueOf: () => capacity || undefined },
        { label: 'limit', colour: 'failure', style: 'dashed', valueOf: () => limit || undefined },
      ]}
    />
  )
}

/** Selects the time range of the charts in all views. */
export function RangeChoice(): VNode {
  const { range, setRange } = useDashboard()
  return <Choice label="Range of the charts" options={RANGES} value={range} onChange={setRange} />
}
