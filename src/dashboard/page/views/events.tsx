import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import type { EventRow } from '../../../api/dashboard/live.ts'
import { foldRepeats } from '../../model/cluster-state.ts'
import { timeOfDay } from '../../model/format.ts'
import { auditText } from '../../model/audit-text.ts'
import { useDashboard, useGet } from '../dashboard.ts'
import { Choice, Heading, Panel } from '../components.tsx'
import { usePages } from '../pagination.tsx'

const REQUESTS_MAX = 300
const PAGE_ROWS = 20
const REFRESH_MS = 3_000
const FILTERS = {
  all: () => true,
  requests: ({ kind }: Row) => kind === 'request',
  services: ({ kind }: Row) => kind === 'service' || kind === 'task',
  nodes: ({ kind }: Row) => kind === 'node',
  failures: ({ tone }: Row) => tone === 'failure',
}

type Row = Omit<EventRow, 'kind' | 'id'> & { readonly kind: string }

/** A timeline of audited API requests and cluster events. */
export function EventsView(): VNode {
  const { state, nowMs } = useDashboard()
  const [filter, setFilter] = useState<keyof typeof FILTERS>('all')
  const [text, setText] = useState('')
  const audit = useGet(`/shoal/audit?limit=${REQUESTS_MAX}`, Math.floor(nowMs / REFRESH_MS))
  const requests = (audit.value ?? []).map((entry): Row => {
    const { Time, Who, Object: id, Status } = entry
    const task = state.tasks.get(id)
    const object = state.services.get(task?.serviceId ?? id) ?? state.nodes.get(id)
    const tone = Status >= 400 ? 'failure' : 'change'
    return { atMs: Date.parse(Time), kind: 'request', name: Who, text: auditText(entry, object?.name), tone }
  })
  const matching = [...state.events.toReversed(), ...requests]
    .filter(row => FILTERS[filter](row) && `${row.name} ${row.text}`.toLowerCase().includes(text.trim().toLowerCase()))
    .sort((one, other) => other.atMs - one.atMs)
  const { rows, pager } = usePages(foldRepeats(matching), PAGE_ROWS, `${filter} ${text}`)
  const dayOf = ({ atMs }: Row): string => new Date(atMs).toDateString()
  return (
    <>
      <Heading title="Events" text="Who asked for what, and what followed" />
      <div class="filters">
        <input
          aria-label="Filter"
          placeholder="Filter by name or text"
          value={text}
          onInput={event => setText(event.currentTarget.value)}
        />
        <Choice
          label="Kind"
          options={Object.keys(FILTERS) as (keyof typeof FILTERS)[]}
          value={filter}
          onChange={setFilter}
        />
        {pager}
      </div>
      {audit.error !== undefined && <p class="banner">The audit log cannot be read: {audit.error}</p>}
      {rows.length === 0 && audit.value && <p class="dim">No events</p>}
      {[...new Set(rows.map(dayOf))].map(day => (
        <Panel key={day} title={day}>
          <ol class="timeline">
            {rows
              .filter(row => dayOf(row) === day)
              .map(({ atMs, kind, name, text, tone }) => (
                <li>
                  <time>{timeOfDay(atMs)}</time>
                  <i class={tone} />
                  <div>
                    <b>{name}</b> {kind !== 'request' && <small>{kind}</small>} <span class="dim">{text}</span>
                  </div>
                </li>
              ))}
          </ol>
        </Panel>
      ))}
    </>
  )
}
