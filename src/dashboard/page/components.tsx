import type { ComponentChildren, VNode } from 'preact'
import type { Phase } from '../model/cluster-state.ts'
import { HEALTH_TONES, updateText } from '../model/health.ts'
import type { ServiceSummary, Slot } from '../model/overview.ts'
import { duration, sentence } from '../model/format.ts'
import { linkTo, useDashboard } from './dashboard.ts'

export interface Children {
  readonly children?: ComponentChildren
}

/** Tolerated clock skew: a timestamp up to this far in the future is still shown as past. */
const SKEW_MS = 1_000
const ICONS = {
  cluster: 'M3.5 3.5h7v7h-7zM13.5 3.5h7v7h-7zM3.5 13.5h7v7h-7zM13.5 13.5h7v7h-7z',
  services: 'M12 3l8 4.5v9L12 21l-8-4.5v-9zM4 7.5l8 4.5 8-4.5M12 12v9',
  stacks: 'M12 3l9 5-9 5-9-5zM3 12.5l9 5 9-5M3 16.5l9 5 9-5',
  volumes: 'M4 6c0-4 16-4 16 0s-16 4-16 0v12c0 4 16 4 16 0V6M4 12c0 4 16 4 16 0',
  routes: 'M21 12a9 9 0 1 1-18 0 9 9 0 0 1 18 0zM3 12h18M12 3c-5 5-5 13 0 18 5-5 5-13 0-18z',
  alerts: 'M4 17.5c2-2 2-4 2-8a6 6 0 0 1 12 0c0 4 0 6 2 8zM10 21h4',
  logs: 'M4 5h16M4 9.5h11M4 14h16M4 18.5h8',
  secrets: 'M5 11h14v10H5zM8 11V7a4 4 0 0 1 8 0v4M12 15v2',
  events: 'M21 12a9 9 0 1 1-18 0 9 9 0 0 1 18 0zM12 7v5.5l3.5 2',
  access: 'M16 7.5a4 4 0 1 1-8 0 4 4 0 0 1 8 0zM4.5 20.5c0-8 15-8 15 0',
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

/**
 * The CSS class for the tasks of an unhealthy service. While it is down, waiting and updating are red instead of amber
 * and purple. If no single task is at fault, as when visitors get no answer, none of them is green.
 */
export function outageClass(summary: ServiceSummary | undefined): string {
  const { level, reason, slot } = summary?.health ?? {}
  return level === 'down' ? 'outage' : reason && slot === undefined ? 'troubled' : ''
}

/** A service's health in a word; nothing for a healthy one. */
export function HealthTag({ summary: { health, service } }: { readonly summary: ServiceSummary }): VNode | null {
  if (health.level === 'healthy') return null
  const text = health.level === 'updating' ? updateText(service) : health.level
  return <span class={`tag ${HEALTH_TONES[health.level]}`}>{text}</span>
}

export function SlotLink({ slot, children }: Children & { readonly slot: Slot }): VNode {
  const { services } = useDashboard().overview
  return (
    <a class={`slot-link ${outageClass(services.get(slot.service.id))}`} href={linkTo('task', slot.key)}>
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

/** A table that scrolls sideways on a narrow screen, or with `isStacked` stacks the cells of each row. */
export function Table({
  label,
  columns,
  isStacked,
  children,
}: Children & { readonly label: string; readonly columns: readonly string[]; readonly isStacked?: boolean }): VNode {
  const names = Object.fromEntries(columns.map((column, at) => [`--column-${at + 1}`, JSON.stringify(column)]))
  return (
    <div class="scroller" role="group" aria-label={label} tabIndex={0}>
      <table {...(isStacked && { class: 'stacked', style: names })}>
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
  /** Sets `aria-disabled`, because a natively disabled button would lose the focus. `onClick` still fires. */
  readonly isDisabled?: boolean
  /** For screen readers, where several buttons have one text. */
  readonly label?: string
}

export function Button({ onClick, icon, isPrimary, isDisabled, label, children }: ButtonProps): VNode {
  return (
    <button
      type="button"
      class={isPrimary ? 'button primary' : 'button'}
      aria-label={label}
      aria-disabled={isDisabled}
      onClick={onClick}
    >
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

/** A usage bar. `used` and `reserved` are fractions from 0 to 1. The caller shows the numbers as text. */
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

/** A figure above its chart. */
export function Gauge({ value, text, children }: Children & { readonly value: string; readonly text: string }): VNode {
  return (
    <div class="gauge">
      <p>
        <b>{value}</b> <small>{text}</small>
      </p>
      {children}
    </div>
  )
}

export function Missing({ what, children }: Children & { readonly what: string }): VNode {
  return (
    <Heading title={`There is no ${what}`} text="It may have been removed, or be known only to the managers.">
      {children}
    </Heading>
  )
}

/** A banner for data that failed to load, so that old or missing data is not mistaken for the current state. */
export function FetchError({ what, error }: { readonly what: string; readonly error: string | undefined }): VNode {
  return (
    <>
      {error !== undefined && (
        <p class="banner">
          {what} cannot be read now. {sentence(error)}
        </p>
      )}
    </>
  )
}

/** Says how many items a truncated list leaves out. */
export function More({ count }: { readonly count: number }): VNode {
  return <>{count > 0 && <p class="legend">And {count.toLocaleString('en')} more.</p>}</>
}

/** `14 min ago`, `in 3 days`. @param time RFC 3339 */
export function When({ time }: { readonly time: string }): VNode {
  const agoMs = useDashboard().nowMs - Date.parse(time)
  return (
    <time class="when" dateTime={time} title={new Date(time).toLocaleString()}>
      {agoMs > -SKEW_MS ? `${duration(agoMs)} ago` : `in ${duration(-agoMs)}`}
    </time>
  )
}

/** A link to a service, with a health tag if it is unhealthy. Plain text if there is no such service. */
export function ServiceLink({ name }: { readonly name: string }): VNode {
  const summary = [...useDashboard().overview.services.values()].find(({ service }) => service.name === name)
  if (summary === undefined) return <>{name}</>
  return (
    <>
      <a href={linkTo('service', name)}>{name}</a> {summary.health.reason !== '' && <HealthTag summary={summary} />}
    </>
  )
}
