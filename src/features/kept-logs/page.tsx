import type { VNode } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { levelOf, withoutEscapes } from '../../dashboard/model/log-lines.ts'
import {
  FOUND_MAX,
  logFileText,
  parseSearchResult,
  readSearch,
  SEARCH_PERIODS,
  searchPath,
  sourceOf,
  type SearchResult,
  type LogSearch,
} from '../../dashboard/model/log-search.ts'
import { counted, dayAndTime, sentence } from '../../dashboard/model/format.ts'
import { useDashboard } from '../../dashboard/page/dashboard.ts'
import { download } from '../../dashboard/page/download.ts'
import { Button, Choice, Heading } from '../../dashboard/page/components.tsx'
import { requestText } from '../../dashboard/page/session.ts'
import { colourOf, logsLink, searchLink } from '../../dashboard/page/views/logs.tsx'
import { SEARCH_TAIL_MAX, type FoundLine } from './model.ts'

const PERIODS = Object.keys(SEARCH_PERIODS) as LogSearch['period'][]

type Result = { readonly found?: SearchResult; readonly error?: string }

/** The log search view, which also covers removed services. The query is kept in the URL, so that it can be shared. */
export function SearchView(): VNode {
  const { overview } = useDashboard()
  const search = readSearch(new URLSearchParams(location.hash.replace(/^[^?]*/, '')))
  const [draft, setDraft] = useState(search)
  const [round, setRound] = useState(0)
  useEffect(() => setDraft(search), [location.hash])
  const { found, error } = useSearchResult(search, round)
  const change = (part: Partial<LogSearch>): void => setDraft(before => ({ ...before, ...part }))
  const submit = (): void => {
    const link = searchLink({ ...draft, until: '' })
    if (link === location.hash) setRound(round + 1)
    else location.hash = link
  }
  const services = [...overview.services.values()].map(({ service }) => service)
  const names = new Set(services.map(({ name, stack }) => (draft.kind === 'stack' ? stack : name)))
  const [first] = found?.lines ?? []
  const isCut = found !== undefined && found.lines.length >= FOUND_MAX
  const status = found
    ? `${isCut ? 'The last ' : ''}${counted(found.lines.length, 'line')}`
    : error === undefined
      ? 'Searching…'
      : ''
  return (
    <>
      <Heading title="Search logs" text="Of running and ended tasks, and of services that were removed">
        <a class="button" href={logsLink(services.some(({ name }) => name === search.name) ? [search.name] : [])}>
          Follow logs
        </a>
        {first && <DownloadLogs search={search} />}
      </Heading>
      <form
        class="filters"
        role="search"
        onSubmit={event => {
          event.preventDefault()
          submit()
        }}
      >
        <Choice label="Of" options={['service', 'stack']} value={draft.kind} onChange={kind => change({ kind })} />
        <input
          list="names"
          required
          aria-label="Name"
          placeholder={`Name of a ${draft.kind}`}
          value={draft.name}
          onInput={event => change({ name: event.currentTarget.value })}
        />
        <datalist id="names">{[...names].map(name => name !== '' && <option value={name} />)}</datalist>
        <input
          aria-label="Search for"
          placeholder={draft.as === 'text' ? 'Text, in any case' : 'Regular expression'}
          value={draft.text}
          onInput={event => change({ text: event.currentTarget.value })}
        />
        <Choice label="As" options={['text', 'pattern']} value={draft.as} onChange={as => change({ as })} />
        <Choice label="Period" options={PERIODS} value={draft.period} onChange={period => change({ period })} />
        <button class="button primary">Search</button>
      </form>
      {found?.warnings.map(warning => (
        <p class="banner">{sentence(warning)}</p>
      ))}
      <section class="panel">
        <header>
          <p class="dim" role="status">
            {search.name === '' ? 'Name a service or a stack. Each node searches its own logs.' : status}
          </p>
          {isCut && first && (
            <a class="button" href={searchLink({ ...search, until: first.Time })}>
              Earlier lines
            </a>
          )}
        </header>
        {error !== undefined && (
          <p class="failure" role="alert">
            {sentence(error)}
          </p>
        )}
        {found && <FoundLines lines={found.lines} />}
      </section>
    </>
  )
}

/** Saves the lines that a search finds as a file, many more than the view shows. */
function DownloadLogs({ search }: { readonly search: LogSearch }): VNode {
  const { session, feed, showNotice } = useDashboard()
  const [isBusy, setBusy] = useState(false)
  const save = async (): Promise<void> => {
    const path = searchPath(search, feed.nowMs(), SEARCH_TAIL_MAX)
    const { lines, warnings } = parseSearchResult(await requestText(session, path))
    download(`${search.name}.log`, logFileText(lines))
    const saved = `downloaded ${lines.length < SEARCH_TAIL_MAX ? '' : 'the last '}${counted(lines.length, 'line')}`
    showNotice([saved, ...warnings].join('; '), warnings.length > 0)
  }
  const onClick = (): void => {
    if (isBusy) return
    setBusy(true)
    void save()
      .catch((error: Error) => showNotice(error.message, true))
      .finally(() => setBusy(false))
  }
  return <Button onClick={onClick}>{isBusy ? 'Downloading…' : 'Download'}</Button>
}

/** Runs a search. Leaving the view or starting another search cancels it on the nodes. */
function useSearchResult(search: LogSearch, round: number): Result {
  const { session, feed } = useDashboard()
  const [result, setResult] = useState<Result>({})
  useEffect(() => {
    setResult({})
    if (search.name === '') return undefined
    const controller = new AbortController()
    const show = (next: Result): void => void (controller.signal.aborted || setResult(next))
    requestText(session, searchPath(search, feed.nowMs()), controller.signal)
      .then(answer => show({ found: parseSearchResult(answer) }))
      .catch((error: Error) => show({ error: error.message }))
    return () => controller.abort()
  }, [JSON.stringify(search), round])
  return result
}

function FoundLines({ lines }: { readonly lines: readonly FoundLine[] }): VNode {
  return (
    <div class="lines sourced" role="group" aria-label="Found lines" tabIndex={0}>
      {lines.map(line => {
        const { Time, Text, Node } = line
        const source = sourceOf(line)
        return (
          <div class={levelOf(Text)}>
            <time>{dayAndTime(Date.parse(Time))}</time>
            <b class={colourOf(source)} title={`on ${Node}`}>
              {source}
            </b>
            <span>{withoutEscapes(Text)}</span>
          </div>
        )
      })}
    </div>
  )
}
