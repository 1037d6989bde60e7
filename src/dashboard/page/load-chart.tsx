import type { VNode } from 'preact'
import type { LoadSample } from '../../api/dashboard/live.ts'
import { LOAD_RANGES, type LoadRange } from '../../api/dashboard/load-ranges.ts'
import { chartLines, valueOf, type Measure, type Point } from '../model/chart-lines.ts'
import { useDashboard } from './dashboard.ts'
import { Choice } from './components.tsx'

const [WIDTH, HEIGHT] = [300, 100]
const RANGES = Object.keys(LOAD_RANGES) as LoadRange[]

interface ChartProps {
  readonly samples: readonly LoadSample[] | undefined
  readonly of: Measure
  /** The top of the chart; 0: a little above the highest value. */
  readonly limit?: number
  readonly reserved?: number
  readonly isTall?: boolean
  /**
   * Formats a value. If set, charts of more than an hour, whose samples are averages, also show their highest sample as
   * text.
   */
  readonly print?: (value: number) => string
}

/** An area for what was used, and a dashed line for what is reserved. */
export function Chart({ samples = [], of, limit = 0, reserved = 0, isTall, print }: ChartProps): VNode {
  const { state, nowMs } = useDashboard()
  const highest = Math.max(0, ...samples.map(sample => valueOf(sample, of)))
  const top = Math.max(limit || Math.max(highest, reserved) * 1.25, highest) || 1
  const y = (value: number): string => (HEIGHT * (1 - Math.min(1, value / top))).toFixed(1)
  const text = (points: readonly Point[]): string =>
    points.map(([x, value]) => `${(x * WIDTH).toFixed(1)},${y(value)}`).join(' ')
  return (
    <div>
      <svg
        class={`chart ${of} ${isTall ? 'tall' : ''}`}
        viewBox={`0 0 ${WIDTH} ${HEIGHT}`}
        preserveAspectRatio="none"
        aria-hidden="true"
      >
        {chartLines(samples, of, state.range, nowMs).map(line => (
          <>
            <polygon points={text([[line[0]?.[0] ?? 0, 0], ...line, [line.at(-1)?.[0] ?? 0, 0]])} />
            <polyline points={text(line)} />
          </>
        ))}
        {reserved > 0 && <line x1={0} x2={WIDTH} y1={y(reserved)} y2={y(reserved)} />}
      </svg>
      {state.range !== '1h' && (
        <small class="axis">
          <span>{state.range} ago</span>
          <span>{samples.length === 0 ? 'no samples' : print && `highest ${print(highest)}`}</span>
        </small>
      )}
    </div>
  )
}

/** Selects the time range of the charts in all views. */
export function RangeChoice(): VNode {
  const { range, setRange } = useDashboard()
  return <Choice label="Range of the charts" options={RANGES} value={range} onChange={setRange} />
}
