import type { VNode } from 'preact'
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import type { LogLine } from '../../../api/dashboard/live.ts'
import type { ClusterState } from '../../model/cluster-state.ts'
import { levelOf, lineFilter, type Level } from '../../model/log-lines.ts'
import type { LogSearch } from '../../model/log-search.ts'
import { shortName } from '../../model/overview.ts'
import { counted, timeOfDay } from '../../model/format.ts'
import { linkTo, useDashboard, useLogs } from '../dashboard.ts'
import { download } from '../download.ts'
import { Button, Choice, Heading, Icon } from '../components.tsx'

const TAIL = 100
const SHOWN_MAX = 500
const BARS = 60
const COLOURS = 6
const LEVELS: Readonly<Record<string, Level>> = { all: 'info', warnings: 'warning', errors: 'error' }

/** @param sources names of services or tasks */
export function logsLink(sources: readonly string[], text = '', level = 'all'): string {
  const query = new URLSearchParams(sources.map(source => ['of', source]))
  if (text !== '') query.set('text', text)
  if (level !== 'all') query.set('level', level)
  return `#/logs?${query.toString()}`
}

export function searchLink(search: Partial<LogSearch>): string {
  return `#/search?${new URLSearchParams(Object.entries(search).filter(([, value]) => value !== '')).toString()}`
}

/** A link to the access log of a service or host name. */
export function requestsLink(target: string, which: 'all' | 'errors' | 'unanswered'): string {
  return `${linkTo('requests', target)}?which=${which}`
}

/** The CSS class that gives a task's name a stable colour. */
export function colourOf(name: string): string {
  return `source-${[...name].reduce((sum, letter) => sum + letter.charCodeAt(0), 0) % COLOURS}`
}

/** Live logs of the selected services and tasks. The selection is in the URL, so that it can be shared. */
export function LogsView(): VNode {
  const { overview, state, showNotice } = useDashboard()
  // This state only triggers a render, because replaceState() fires no hashchange event.
  const [, setLink] = useState('')
  const [frozen, setFrozen] = useState<readonly LogLine[]>()
  const query = new URLSearchParams(location.hash.replace(/^[^?]*/, ''))
  const [sources, text, level] = [query.getAll('of'), query.get('text') ?? '', query.get('level') ?? 'all']
  const setSelection = (...choice: Parameters<typeof logsLink>): void => {
    history.replaceState(null, '', logsLink(...choice))
    setLink(location.hash)
  }
  const services = new Map([...overview.services.values()].map(({ service }) => [service.name, service.id]))
  const tasks = sources.flatMap(source => overview.slots.get(source)?.attempts.map(({ id }) => id) ?? [])
  const logs = useLogs(
    sources.flatMap(source => services.get(source) ?? []),
    tasks,
    TAIL,
  )
  const passes = lineFilter(text, LEVELS[level] ?? 'info')
  const lines = (frozen ?? logs.lines).filter(line => passes(line[3]))
  const add = (input: HTMLInputElement): void => {
    const name = input.value.trim()
    if (!services.has(name) && !overview.slots.has(name))
      return showNotice(`there is no service or task "${name}"`, true)
    setSelection([...new Set([...sources, name])], text, level)
    input.value = ''
  }
  const save = (): void => {
    const rows = lines.map(([atMs, id, , line]) => `${new Date(atMs).toISOString()} ${taskName(state, id)} ${line}\n`)
    download(`${sources.length === 1 ? sources[0] : 'shoal'}.log`, rows.join(''))
  }
  const cut = lines.length > SHOWN_MAX ? `, the last ${SHOWN_MAX} shown` : ''
  const dropped = logs.dropped > 0 ? `; ${logs.dropped} were skipped because they came too fast` : ''
  return (
    <>
      <Heading title="Logs" text={`${counted(lines.length, 'line')}${cut}${dropped}`}>
        <a class="button" href={searchLink({ name: sources.find(source => services.has(source)) ?? '' })}>
          <Icon name="search" />
          Search kept logs
        </a>
        {lines.length > 0 && <Button onClick={save}>Download</Button>}
        <Choice
          label="Follow"
          options={['follow', 'pause']}
          value={frozen ? 'pause' : 'follow'}
          onChange={how => setFrozen(how === 'pause' ? logs.lines : undefined)}
        />
      </Heading>
      <div class="filters">
        {sources.map(source => (
          <span class="token" key={source}>
            {source}
            <button
              type="button"
              aria-label={`Remove ${source}`}
              onClick={() =>
                setSelection(
                  sources.filter(other => other !== source),
                  text,
                  level,
                )
              }
            >
              ×
            </button>
          </span>
        ))}
        <input
          key="add"
          list="sources"
          aria-label="Add a service or task"
          placeholder="Add a service or task, then Enter"
          onKeyDown={event => event.key === 'Enter' && add(event.currentTarget)}
        />
        <datalist id="sources">
          {[...services.keys()].map(name => (
            <option value={name} />
          ))}
        </datalist>
        <input
          key="text"
          aria-label="Filter"
          placeholder={'Filter: words, "a phrase", -not'}
          value={text}
          onInput={event => setSelection(sources, event.currentTarget.value, level)}
        />
        <Choice
          label="Level"
          options={Object.keys(LEVELS)}
          value={level}
          onChange={chosen => setSelection(sources, text, chosen)}
        />
      </div>
      <section class="panel">
        {logs.error !== '' && <p class="failure">{logs.error}</p>}
        {sources.length === 0 ? (
          <p class="dim">Add a service to see its lines. Those of all nodes are merged by time.</p>
        ) : (
          <Histogram lines={lines} />
        )}
        <LogLines lines={lines.slice(-SHOWN_MAX)} hasSources />
      </section>
    </>
  )
}

function Histogram({ lines }: { readonly lines: readonly LogLine[] }): VNode {
  const [fromMs = 0, toMs = 0] = [lines[0]?.[0], lines.at(-1)?.[0]]
  const bars = Array.from({ length: BARS }, () => ({ count: 0, hasError: false }))
  for (const [atMs, , , text] of lines) {
    const bar = bars[Math.floor(((atMs - fromMs) / (toMs - fromMs + 1)) * BARS)]
    if (bar === undefined) continue
    bar.count++
    bar.hasError ||= levelOf(text) === 'error'
  }
  const highest = Math.max(1, ...bars.map(({ count }) => count))
  return (
    <div class="histogram" aria-hidden="true">
      {bars.map(({ count, hasError }) => (
        <i class={hasError ? 'error' : ''} style={{ '--level': count / highest }} />
      ))}
    </div>
  )
}

function taskName({ tasks, services, nodes }: ClusterState, id: string): string {
  const task = tasks.get(id)
  const service = services.get(task?.serviceId ?? '')
  return task && service ? `${shortName(service)}.${task.slot || (nodes.get(task.nodeId)?.name ?? '')}` : id.slice(0, 8)
}

/** A log pane that scrolls to the newest line, unless the user has scrolled up. */
export function LogLines({
  lines,
  hasSources,
  marksSinceMs = 0,
}: {
  readonly lines: readonly LogLine[]
  readonly hasSources: boolean
  /** Earlier errors and warnings are not marked. */
  readonly marksSinceMs?: number
}): VNode {
  const { state } = useDashboard()
  const box = useRef<HTMLDivElement>(null)
  const isAtEnd = useRef(true)
  useLayoutEffect(() => {
    if (isAtEnd.current) box.current?.scrollTo(0, box.current.scrollHeight)
  }, [lines.at(-1), lines.length])
  return (
    <div
      class={hasSources ? 'lines sourced' : 'lines'}
      ref={box}
      role="group"
      aria-label="Log lines"
      tabIndex={0}
      onScroll={({ currentTarget: { scrollTop, clientHeight, scrollHeight } }) =>
        (isAtEnd.current = scrollTop + clientHeight > scrollHeight - 30)
      }
    >
      {lines.map(([atMs, taskId, , text]) => (
        <div class={atMs < marksSinceMs ? 'info' : levelOf(text)}>
          <time>{timeOfDay(atMs)}</time>
          {hasSources && <b class={colourOf(taskName(state, taskId))}>{taskName(state, taskId)}</b>}
          <span>{text}</span>
        </div>
      ))}
    </div>
  )
}
