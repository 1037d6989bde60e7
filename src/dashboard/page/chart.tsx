import type { VNode } from 'preact'
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import UPlot from 'uplot'
import { LOAD_RANGES, type LoadRange } from '../../api/dashboard/load-ranges.ts'
import type { Row } from '../model/chart-lines.ts'
import { dayAndTime, latency, percent, size, timeOfDay } from '../model/format.ts'
import { useDashboard } from './dashboard.ts'

const DAY_MS = 86_400_000
/** A chart of the last hour begins with its first measurement, but spans at least this. */
const SPAN_MIN_MS = 300_000
const FONT = '11px Inter, system-ui, sans-serif'
const BYTE_TICKS = Array.from({ length: 50 }, (_, power) => 2 ** power)
const TIME_TICKS_MS = [1, 2, 5, 10, 15, 30, 60, 120, 240, 360, 720, 1440, 2880, 5760, 10_080].map(n => n * 60_000)
/** Labels of marks that are closer than this would overlap, so only the later one is written. */
const MARK_LABEL_PX = 60
const DARK = matchMedia('(prefers-color-scheme: dark)')
const UNITS = {
  number: (value: number): string => Number(value.toPrecision(3)).toLocaleString('en', { maximumFractionDigits: 4 }),
  bytes: size,
  ms: latency,
  share: percent,
}

export interface Line<T> {
  readonly label: string
  /** The name of a colour in theme.css. */
  readonly colour: 'accent' | 'change' | 'warning-mark' | 'failure' | 'dim'
  /** Default: a plain line. `share` has its own axis, from 0 to 100 %. */
  readonly style?: 'area' | 'dashed' | 'share' | 'dots'
  /** A line without any value is left out. */
  readonly valueOf: (point: T) => number | undefined
  /** For the legend, where the line's height is not its meaning. */
  readonly textOf?: (point: T) => string
}

/** A vertical line, such as a deployment. */
export interface TimeMark {
  readonly atMs: number
  readonly label: string
}

interface ChartProps<T> {
  /** For screen readers. */
  readonly label: string
  readonly unit: keyof typeof UNITS
  readonly range: LoadRange
  readonly rows: readonly Row<T>[]
  readonly lines: readonly Line<T>[]
  readonly marks?: readonly TimeMark[]
}

/** All that a chart draws. It is plain data, so that a chart is drawn again only when it changes. */
interface Drawing {
  readonly unit: keyof typeof UNITS
  readonly spanMs: readonly [from: number, to: number]
  readonly timesMs: number[]
  readonly lines: readonly (Pick<Line<never>, 'colour' | 'style'> & { readonly values: (number | null)[] })[]
  readonly marks: readonly TimeMark[]
}

/** A chart over time. Its legend has the values under the pointer, and otherwise the highest of the first line. */
export function Chart<T>({ label, unit, range, rows, marks = [], ...props }: ChartProps<T>): VNode {
  const { nowMs } = useDashboard()
  const host = useRef<HTMLDivElement>(null)
  const [pointedAt, setPointedAt] = useState<number>()
  const lines = props.lines
    .map(line => ({ ...line, values: rows.map(({ point }) => (point && line.valueOf(point)) ?? null) }))
    .filter(({ values }) => values.some(value => value !== null))
  const timesMs = rows.map(({ atMs }) => atMs)
  const { stepMs, steps } = LOAD_RANGES[range]
  const toMs = Math.max(Math.ceil(nowMs / stepMs) * stepMs, timesMs.at(-1) ?? 0)
  const fromMs = range === '1h' ? Math.min(timesMs[0] ?? toMs, toMs - SPAN_MIN_MS) : toMs - stepMs * steps
  const drawing: Drawing = { unit, spanMs: [fromMs, toMs], timesMs, lines, marks }
  useLayoutEffect(
    () => (host.current === null ? undefined : keepDrawn(host.current, drawing, setPointedAt)),
    [JSON.stringify(drawing)],
  )
  const [first] = lines
  if (first === undefined) return <p class="chart empty">Nothing was measured</p>
  const highest = `highest ${UNITS[unit](Math.max(...first.values.map(value => value ?? 0)))}`
  const pointed = rows[pointedAt ?? -1]
  const pointedText = ({ valueOf, textOf, style }: Line<T>): string => {
    const value = pointed?.point && valueOf(pointed.point)
    if (pointed?.point === undefined || value === undefined) return ''
    return textOf?.(pointed.point) ?? UNITS[style === 'share' ? style : unit](value)
  }
  return (
    <div>
      <div ref={host} class="chart" role="img" aria-label={`${label}, ${highest}`} />
      <p class="chart-legend">
        {lines.map(line => (
          <span>
            <i class={line.style} style={{ color: `var(--${line.colour})` }} /> {line.label} <b>{pointedText(line)}</b>
          </span>
        ))}
        <span>{pointed === undefined ? highest : dayAndTime(pointed.atMs)}</span>
      </p>
    </div>
  )
}

/** Draws into `host`, and again when its size or the theme changes. @returns a function that removes the drawing */
function keepDrawn(host: HTMLElement, drawing: Drawing, onPoint: (index: number | undefined) => void): () => void {
  let plot: UPlot | undefined
  const draw = (): void => {
    plot?.destroy()
    const hooks = {
      draw: [(self: UPlot) => drawMarks(self, drawing.marks, colourOf(host, 'change'))],
      setCursor: [({ cursor }: UPlot) => onPoint(cursor.idx ?? undefined)],
    }
    const data: UPlot.AlignedData = [drawing.timesMs, ...drawing.lines.map(({ values }) => values)]
    plot = new UPlot({ ...optionsOf(host, drawing), hooks }, data, host)
  }
  // An observer also reports the first size.
  const observer = new ResizeObserver(draw)
  observer.observe(host)
  DARK.addEventListener('change', draw)
  return () => {
    observer.disconnect()
    DARK.removeEventListener('change', draw)
    plot?.destroy()
  }
}

function optionsOf(host: HTMLElement, { unit, spanMs: [fromMs, toMs], lines }: Drawing): UPlot.Options {
  const grid = { stroke: colourOf(host, 'border'), width: 1 }
  const axis = { font: FONT, stroke: colourOf(host, 'dim'), ticks: { show: false }, grid: { show: false }, gap: 4 }
  const timeText = (atMs: number): string =>
    toMs - fromMs > DAY_MS && timeOfDay(atMs) === '00:00:00'
      ? dayAndTime(atMs).slice(0, 6)
      : timeOfDay(atMs).slice(0, 5)
  const valueAxis = (of: keyof typeof UNITS): UPlot.Axis => ({
    ...axis,
    size: of === 'bytes' ? 60 : 50,
    space: 28,
    values: (_, ticks) => ticks.map(UNITS[of]),
    ...(of === 'bytes' && { incrs: BYTE_TICKS }),
  })
  const hasShare = lines.some(({ style }) => style === 'share')
  return {
    width: host.clientWidth,
    height: host.clientHeight,
    ms: 1,
    padding: [14, hasShare ? 0 : 16, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false }, points: { show: false } },
    scales: {
      x: { range: [fromMs, toMs] },
      y: { range: (_, _min, max) => [0, unit === 'share' ? 1 : max * 1.1 || 1] },
      share: { range: [0, 1] },
    },
    axes: [
      { ...axis, size: 22, space: 52, values: (_, ticks) => ticks.map(timeText), incrs: TIME_TICKS_MS },
      { ...valueAxis(unit), grid },
      ...(hasShare ? [{ ...valueAxis('share'), scale: 'share', side: 1 }] : []),
    ],
    series: [{}, ...lines.map(line => seriesOf(line, colourOf(host, line.colour)))],
  }
}

function seriesOf({ style, values }: Drawing['lines'][number], stroke: string): UPlot.Series {
  if (style === 'dots') return { stroke, paths: () => null, points: { show: true, size: 9, fill: stroke } }
  // A value between two gaps has no line, so it gets a dot.
  const lone = [...values.keys()].filter(
    at => values[at] !== null && (values[at - 1] ?? values[at + 1] ?? null) === null,
  )
  return {
    stroke,
    width: 1.6,
    points: { show: true, size: 4, fill: stroke, filter: lone },
    ...(style === 'area' && { fill: stroke.replace(')', ', 0.14)') }),
    ...(style === 'dashed' && { dash: [5 * devicePixelRatio, 4 * devicePixelRatio] }),
    ...(style === 'share' && { scale: 'share' }),
  }
}

function drawMarks(plot: UPlot, marks: readonly TimeMark[], colour: string): void {
  const { ctx, bbox } = plot
  const pixel = devicePixelRatio
  let labelledX = Infinity
  ctx.save()
  Object.assign(ctx, {
    fillStyle: colour,
    font: FONT.replace('11', `${11 * pixel}`),
    textAlign: 'center',
    textBaseline: 'top',
  })
  for (const { atMs, label } of marks.toReversed()) {
    const x = Math.round(plot.valToPos(atMs, 'x', true))
    if (x < bbox.left || x > bbox.left + bbox.width) continue
    ctx.fillRect(x, bbox.top, pixel, bbox.height)
    if (labelledX - x < MARK_LABEL_PX * pixel) continue
    ctx.fillText(label, x, pixel)
    labelledX = x
  }
  ctx.restore()
}

/** A colour of the theme as `rgb(…)`, since a canvas knows neither variables nor `light-dark()`. */
function colourOf(host: HTMLElement, name: string): string {
  host.style.color = `var(--${name})`
  return getComputedStyle(host).color
}
