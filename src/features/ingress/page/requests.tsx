import type { VNode } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { dayAndTime, latency, sentence } from '../../../dashboard/model/format.ts'
import { useDashboard } from '../../../dashboard/page/dashboard.ts'
import { Button, Choice, FetchError, Heading, Panel, Table } from '../../../dashboard/page/components.tsx'
import { usePages } from '../../../dashboard/page/pagination.tsx'
import { requestText } from '../../../dashboard/page/session.ts'
import { requestsLink } from '../../../dashboard/page/views/logs.tsx'
import type { AccessLogEntry, AccessLogMessage } from '../model.ts'

const TAIL = 200
const PAGE_ROWS = 20
const FILTERS = { all: '', errors: '&status=5xx', unanswered: '&status=0' }
const FILTER_NAMES = ['all', 'errors', 'unanswered'] as const

interface Result {
  readonly messages?: readonly AccessLogMessage[]
  readonly error?: string
}

/** The newest entries of the access log. @param name a service or a host name */
export function RequestsView({ name }: { readonly name: string }): VNode {
  const asked = new URLSearchParams(location.hash.replace(/^[^?]*/, '')).get('which')
  const which = FILTER_NAMES.find(each => each === asked) ?? 'all'
  const [round, setRound] = useState(0)
  const { messages, error } = useAccessLog(`target=${encodeURIComponent(name)}&tail=${TAIL}${FILTERS[which]}`, round)
  const entries = messages?.flatMap(({ Entries = [] }) => Entries).toReversed() ?? []
  const { rows, pager } = usePages(entries, PAGE_ROWS, `${which} ${round}`)
  const hasClients = entries.some(({ Client }) => Client)
  return (
    <>
      <Heading title={`Requests to ${name}`} text={`The last ${TAIL} in the access logs of the nodes`}>
        <Choice
          label="Which requests"
          options={FILTER_NAMES}
          value={which}
          onChange={choice => location.replace(requestsLink(name, choice))}
        />
        <Button onClick={() => setRound(round + 1)}>Refresh</Button>
      </Heading>
      <FetchError what="The access log" error={error} />
      {messages?.map(({ Warning }) => Warning && <p class="banner">{sentence(Warning.Message)}</p>)}
      {error === undefined && (
        <Panel title="Newest first" side={pager}>
          {rows.length === 0 ? (
            <p class="dim">{messages === undefined ? 'Loading…' : 'None'}</p>
          ) : (
            <Table
              isStacked
              label="Requests"
              columns={['Request', 'Status', 'Duration', 'Task', 'Time', ...(hasClients ? ['Client'] : [])]}
            >
              {rows.map(entry => (
                <RequestRow entry={entry} hasClient={hasClients} />
              ))}
            </Table>
          )}
        </Panel>
      )}
    </>
  )
}

function RequestRow({ entry, hasClient }: { readonly entry: AccessLogEntry; readonly hasClient: boolean }): VNode {
  const { Method, Path, Status, Reason, DurationMs, Task, Time, Client } = entry
  return (
    <tr>
      <th scope="row" class="wrap">
        <code>
          {Method} {Path}
        </code>
      </th>
      <td class="wrap">
        <span class={Status >= 500 ? 'failure' : Status === 0 ? 'warning' : ''}>{Status || 'none'}</span>{' '}
        <small>{Reason}</small>
      </td>
      <td>{latency(DurationMs)}</td>
      <td class="dim">{Task.replace(/\.\w{25}$/, '') || '–'}</td>
      <td class="dim">{dayAndTime(Date.parse(Time))}</td>
      {hasClient && <td class="dim">{Client}</td>}
    </tr>
  )
}

/** Reads the log once for each query and round. It never polls, because every node searches its log for it. */
function useAccessLog(query: string, round: number): Result {
  const { session } = useDashboard()
  const [result, setResult] = useState<Result>({})
  useEffect(() => {
    setResult({})
    const controller = new AbortController()
    const show = (next: Result): void => void (controller.signal.aborted || setResult(next))
    requestText(session, `/shoal/ingress/logs?${query}`, controller.signal)
      .then(text => text.split('\n').filter(Boolean))
      .then(lines => show({ messages: lines.map(line => JSON.parse(line) as AccessLogMessage) }))
      .catch((error: Error) => show({ error: error.message }))
    return () => controller.abort()
  }, [query, round])
  return result
}
