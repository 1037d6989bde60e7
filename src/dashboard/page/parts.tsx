import type { ComponentChildren, VNode } from 'preact'
import type { LoadSample } from '../../api/dashboard/live.ts'
import type { Phase } from '../model/cluster-state.ts'
import type { Slot } from '../model/overview.ts'
import { linkTo } from './dashboard.ts'

export interface Children {
  readonly children?: ComponentChildren
}

const ICONS = {
  cluster: 'M3.5 3.5h7v7h-7zM13.5 3.5h7v7h-7zM3.5 13.5h7v7h-7zM13.5 13.5h7v7h-7z',
  services: 'M12 3l9 5-9 5-9-5zM3 12.5l9 5 9-5M3 16.5l9 5 9-5',
  logs: 'M4 5h16M4 9.5h11M4 14h16M4 18.5h8',
  files: 'M5 3h9l5 5v13H5zM14 3v5h5M9 13h6M9 17h4',
  events: 'M21 12a9 9 0 1 1-18 0 9 9 0 0 1 18 0zM12 7v5.5l3.5 2',
  search: 'M17 10.5a6.5 6.5 0 1 1-13 0 6.5 6.5 0 0 1 13 0zM15.5 15.5L21 21',
  terminal: 'M3 4.5h18v15H3zM7 9.5l3 2.5-3 2.5M12.5 15H17',
  pause: 'M9 5v14M15 5v14',
  play: 'M8 5l11 7-11 7z',
  undo: 'M8 4L3.5 8.5 8 13M3.5 8.5H15a5.5 5.5 0 0 1 0 11H9',
}
export type IconName = keyof typeof ICONS

export function Icon({ name }: { readonly name: IconName }): VNode {
  return (
    <svg class="icon" viewBox="0 0 24 24" aria-hidden="true">
      <path d={ICONS[name]} />
    </svg>
  )
}

/** A state as a shape and a colour. */
export function Mark({ phase }: { readonly phase: Phase }): VNode {
  return <span class={`mark ${phase}`} role="img" aria-label={phase} />
}

export function SlotLink({ slot, children }: Children & { readonly slot: Slot }): VNode {
  return (
    <a class="slot-link" href={linkTo('task', slot.key)}>
      <Mark phase={slot.phase} />
      {children ?? slot.name}
    </a>
  )
}

interface HeadingProps extends Children {
  readonly title: ComponentChildren
  readonly text?: ComponentChildren
}

/** The top of a view; its children are actions. */
export function Heading({ title, text, children }: HeadingProps): VNode {
  return (
    <header class="heading">
      <div>
        <h1>{title}</h1>
        {text !== undefined && <p>{text}</p>}
      </div>
      <div class="actions">{children}</div>
    </header>
  )
}

export function Panel({
  title,
  side,
  children,
}: Children & { readonly title: string; readonly side?: ComponentChildren }): VNode {
  return (
    <section class="panel">
      <header>
        <h2>{title}</h2>
        <div class="side">{side}</div>
      </header>
      {children}
    </section>
  )
}

/** Scrolls sideways by itself on a narrow screen. */
export function Table({
  label,
  columns,
  children,
}: Children & { readonly label: string; readonly columns: readonly string[] }): VNode {
  return (
    <div class="scroller" role="group" aria-label={label} tabIndex={0}>
      <table>
        <thead>
          <tr>
            {columns.map(column => (
              <th scope="col">{column}</th>
            ))}
          </tr>
        </thead>
        <tbody>{children}</tbody>
      </table>
    </div>
  )
}

interface ButtonProps extends Children {
  readonly onClick: () => void
  readonly icon?: IconName
  readonly isPrimary?: boolean
}

export function Button({ onClick, icon, isPrimary, children }: ButtonProps): VNode {
  return (
    <button type="button" class={isPrimary ? 'button primary' : 'button'} onClick={onClick}>
      {icon && <Icon name={icon} />}
      {children}
    </button>
  )
}

interface ChoiceProps<T extends string> {
  readonly label: string
  readonly options: readonly T[]
  readonly value: T
  readonly onChange: (value: T) => void
}

export function Choice<T extends string>({ label, options, value, onChange }: ChoiceProps<T>): VNode {
  return (
    <div class="choice" role="group" aria-label={label}>
      {options.map(option => (
        <button type="button" aria-pressed={option === value} onClick={() => onChange(option)}>
          {option}
        </button>
      ))}
    </div>
  )
}

export function Facts({ facts }: { readonly facts: Readonly<Record<string, ComponentChildren>> }): VNode {
  return (
    <dl class="facts">
      {Object.entries(facts).map(([name, value]) => (
        <div>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  )
}

/** Shares from 0 to 1. The numbers stand beside it as text. */
export function Meter({
  used,
  reserved = 0,
  tone = '',
}: {
  readonly used: number
  readonly reserved?: number
  readonly tone?: string
}): VNode {
  return <span class={`meter ${tone}`} style={{ '--used': used || 0, '--reserved': reserved || 0 }} />
}

interface ChartProps {
  readonly samples: readonly LoadSample[] | undefined
  readonly of: 'cpu' | 'memory' | 'disk'
  /** The top of the chart; 0: a little above the highest value. */
  readonly limit?: number
  readonly reserved?: number
  readonly isTall?: boolean
}

const [WIDTH, HEIGHT] = [300, 100]

/** An area for what was used, and a dashed line for what is reserved. */
export function Chart({ samples = [], of, limit = 0, reserved = 0, isTall }: ChartProps): VNode {
  const values = samples.map(([, cpu, memory, disk = 0]) => ({ cpu, memory, disk })[of])
  const top = Math.max(limit || Math.max(...values, reserved) * 1.25, ...values) || 1
  const [fromMs = 0, toMs = 0] = [samples[0]?.[0], samples.at(-1)?.[0]]
  const y = (value: number): string => (HEIGHT * (1 - Math.min(1, value / top))).toFixed(1)
  const x = (atMs: number): string => (((atMs - fromMs) / (toMs - fromMs)) * WIDTH).toFixed(1)
  const points = samples.length < 2 ? [] : samples.map(([atMs], at) => `${x(atMs)},${y(values[at] ?? 0)}`)
  return (
    <svg
      class={`chart ${of} ${isTall ? 'tall' : ''}`}
      viewBox={`0 0 ${WIDTH} ${HEIGHT}`}
      preserveAspectRatio="none"
      aria-hidden="true"
    >
      {points.length > 0 && <polygon points={`0,${HEIGHT} ${points.join(' ')} ${WIDTH},${HEIGHT}`} />}
      <polyline points={points.join(' ')} />
      {reserved > 0 && <line x1={0} x2={WIDTH} y1={y(reserved)} y2={y(reserved)} />}
    </svg>
  )
}

/** A figure beside its chart. */
export function Gauge({ value, text, children }: Children & { readonly value: string; readonly text: string }): VNode {
  return (
    <div class="gauge">
      <div>
        <b>{value}</b>
        <small>{text}</small>
      </div>
      {children}
    </div>
  )
}

export function Missing({ what }: { readonly what: string }): VNode {
  return <Heading title={`There is no ${what}`} text="It may have been removed, or be known only to the managers." />
}
