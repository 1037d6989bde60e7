import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import type { ServiceRow } from '../../../api/dashboard/live.ts'
import { isAnswering, routeSummaries, type RouteSummary } from '../../../dashboard/model/routes.ts'
import { counted, sentence, timeOfDay } from '../../../dashboard/model/format.ts'
import { useDashboard, useHasRole, usePoll } from '../../../dashboard/page/dashboard.ts'
import {
  Heading,
  Mark,
  More,
  Panel,
  ServiceLink,
  Table,
  FetchError,
  When,
} from '../../../dashboard/page/components.tsx'
import { CauseAndRemedy, TroubleLine, TroubleLines } from '../../../dashboard/page/trouble-list.tsx'
import { requestsLink } from '../../../dashboard/page/views/logs.tsx'
import type { IngressRoute, CertificateStatusJson, IngressTraffic, RouteTraffic } from '../model.ts'

const POLL_MS = 5_000
/** Poll interval for traffic counts. Long, because each poll makes every node read its access log. */
const TRAFFIC_POLL_MS = 20_000
const ADDRESSES_POLL_MS = 20_000
const ROWS_MAX = 200
const COLUMNS = ['Route', 'Service', 'Certificate', 'Last hour', 'Requests', '4xx', '5xx', 'Unanswered']

/** The routes of all services, which only managers know. */
export function useRoutes(): {
  readonly routes?: readonly IngressRoute[] | undefined
  readonly error?: string | undefined
} {
  const path = useHasRole('viewer') ? '/shoal/ingress' : undefined
  const { value, error } = usePoll(useDashboard().session, path, ADDRESSES_POLL_MS)
  return path === undefined ? { error: 'only managers know the domains' } : { routes: value?.Routes, error }
}

function addressOf({ Host, Path }: IngressRoute): string {
  return Path === '/' ? Host : Host + Path
}

/** Returns the host names and published ports of a service. */
export function useAddresses(): (service: ServiceRow) => readonly string[] {
  const { routes = [] } = useRoutes()
  return ({ name, ports }) => [...routes.filter(({ Service }) => Service === name).map(addressOf), ...ports]
}

/** The panel with the domains and published ports of a service or a stack. */
export function Addresses({ services }: { readonly services: readonly ServiceRow[] }): VNode {
  const { routes: all, error } = useRoutes()
  const routes = all?.filter(({ Service }) => services.some(({ name }) => name === Service))
  const ports = services.flatMap(service => service.ports)
  return (
    <Panel title="Addresses">
      <div class="addresses">
        {routes?.map(route => (
          <p>
            <RouteLink route={route} /> {route.State !== 'ready' && <span class="tag">{route.State}</span>}
          </p>
        ))}
        {ports.map(port => (
          <p>Port {port}</p>
        ))}
        {routes === undefined && <p class="dim">{error === undefined ? 'Loading…' : sentence(error)}</p>}
        {routes?.length === 0 && ports.length === 0 && <p class="dim">No domain and no published port</p>}
      </div>
    </Panel>
  )
}

function RouteLink({ route }: { readonly route: IngressRoute }): VNode {
  const address = addressOf(route)
  if (route.Host.includes('*')) return <>{address}</>
  return (
    <a class="link" href={`${route.TLS === 'off' ? 'http' : 'https'}://${address}`} target="_blank" rel="noreferrer">
      {address}
    </a>
  )
}

/** The dashboard's Routes page: the state, certificate and recent traffic of each route. */
export function RoutesView(): VNode {
  const { session } = useDashboard()
  const [filter, setFilter] = useState('')
  const { value: ingress, error } = usePoll(session, '/shoal/ingress', POLL_MS)
  const traffic = usePoll(session, ingress?.IsOn ? '/shoal/ingress/traffic' : undefined, TRAFFIC_POLL_MS)
  const matches = (text: string): boolean => text.toLowerCase().includes(filter.trim().toLowerCase())
  const routes = ingress === undefined ? [] : routeSummaries(ingress, traffic.value)
  const shown = routes.filter(({ route }) => matches(`${route.Host}${route.Path} ${route.Service}`))
  const { Problems = [], Certificates = [], Nodes = [] } = ingress ?? {}
  const text = ingress?.IsOn ? `${counted(routes.length, 'route')} on ${counted(Nodes.length, 'node')}` : undefined
  return (
    <>
      <Heading title="Routes" text={text}>
        <input
          aria-label="Filter"
          placeholder="Filter by name"
          value={filter}
          onInput={event => setFilter(event.currentTarget.value)}
        />
      </Heading>
      <FetchError what="The routes" error={error} />
      <FetchError what="The requests" error={traffic.error} />
      <TroubleLines
        lines={Problems.toSorted((a, b) => Number(b.Level === 'error') - Number(a.Level === 'error')).map(
          ({ Level, Message, Remedy }) => (
            <TroubleLine key={Message} title={Message} isSevere={Level === 'error' && ingress?.IsOn === true}>
              <CauseAndRemedy cause="" remedy={Remedy} />
            </TroubleLine>
          ),
        )}
      />
      {ingress && (
        <Panel title="Routes and their requests">
          {shown.length === 0 ? (
            <p class="dim">
              None. A service gets one by the label <code>shoal.http=app.example.com</code>.
            </p>
          ) : (
            <Table isStacked label="Routes" columns={COLUMNS}>
              {shown.slice(0, ROWS_MAX).map(summary => (
                <RouteRow summary={summary} isCounted={traffic.value !== undefined} />
              ))}
            </Table>
          )}
          <More count={shown.length - ROWS_MAX} />
          {traffic.value && <Gaps traffic={traffic.value} />}
        </Panel>
      )}
      {Certificates.length > 0 && <CertificateTable certificates={Certificates.filter(({ Host }) => matches(Host))} />}
    </>
  )
}

function RouteRow({ summary, isCounted }: { readonly summary: RouteSummary; readonly isCounted: boolean }): VNode {
  const { route, certificate, traffic, requests, clientErrors, serverErrors, unanswered, isFailingNow } = summary
  const { Host, Path, Service, State, TLS, RunningTasks, DesiredTasks } = route
  const count = (value: number): string => (isCounted ? value.toLocaleString('en') : '–')
  const link = (value: number, which: Parameters<typeof requestsLink>[1]): VNode | string =>
    value === 0 ? (
      count(value)
    ) : (
      <a class="link" href={requestsLink(Host.includes('*') ? Service : Host, which)}>
        {count(value)}
      </a>
    )
  return (
    <tr class={isFailingNow ? 'troubled' : ''}>
      <th scope="row">
        <span class="slot-link">
          <Mark phase={isAnswering(route) ? 'running' : State === 'ordering' ? 'starting' : 'failed'} />
          {Host}
          {Path === '/' ? '' : Path}
        </span>
        {State !== 'ready' && (
          <span class={isAnswering(route) ? 'tag' : State === 'ordering' ? 'tag change' : 'tag failure'}>{State}</span>
        )}
      </th>
      <td>
        <ServiceLink name={Service} /> <small>{`${RunningTasks}/${DesiredTasks}`}</small>
      </td>
      <td class="dim">
        {certificate?.NotAfter ? (
          <Expiry time={certificate.NotAfter} />
        ) : TLS === 'off' ? (
          'plain HTTP'
        ) : TLS === 'auto' ? (
          'none yet'
        ) : (
          TLS.replace(':', ' ')
        )}
      </td>
      <td>{traffic && <Bars traffic={traffic} />}</td>
      <td>{link(requests, 'all')}</td>
      <td class="dim">{count(clientErrors)}</td>
      <td class={serverErrors > 0 ? 'failure' : 'dim'}>{link(serverErrors, 'errors')}</td>
      <td class={unanswered > 0 ? 'warning' : 'dim'}>{link(unanswered, 'unanswered')}</td>
    </tr>
  )
}

function Expiry({ time }: { readonly time: string }): VNode {
  const hasEnded = Date.parse(time) <= useDashboard().nowMs
  return (
    <span class={hasEnded ? 'failure' : ''}>
      {hasEnded ? 'ended' : 'ends'} <When time={time} />
    </span>
  )
}

/** A bar chart of requests per minute. From the bottom: 5xx responses, unanswered requests, and the rest. */
function Bars({ traffic: { Requests, ServerErrors, Unanswered } }: { readonly traffic: RouteTraffic }): VNode {
  const top = Math.max(1, ...Requests)
  const path = (counts: readonly number[]): string =>
    counts.map((count, at) => (count === 0 ? '' : `M${at} 1h1v-${Math.max(0.06, count / top).toFixed(2)}h-1z`)).join('')
  return (
    <svg class="bars" viewBox={`0 0 ${Requests.length} 1`} preserveAspectRatio="none" aria-hidden="true">
      <path d={path(Requests)} />
      <path class="unanswered" d={path(ServerErrors.map((count, at) => count + (Unanswered?.[at] ?? 0)))} />
      <path class="errors" d={path(ServerErrors)} />
    </svg>
  )
}

function Gaps({ traffic: { CompleteSince, UnreadNodes } }: { readonly traffic: IngressTraffic }): VNode {
  return (
    <p class="legend">
      Of the last hour, from the access logs of the nodes.
      {CompleteSince && ` A busy node's log lacks requests before ${timeOfDay(Date.parse(CompleteSince))}.`}
      {UnreadNodes.length > 0 && ` Not counted: ${UnreadNodes.join(', ')}.`}
    </p>
  )
}

function CertificateTable({ certificates }: { readonly certificates: readonly CertificateStatusJson[] }): VNode {
  const sorted = certificates.toSorted(
    (a, b) => b.Failures - a.Failures || (a.NotAfter ?? '').localeCompare(b.NotAfter ?? ''),
  )
  return (
    <Panel title="Certificates" side="of the authority">
      <Table isStacked label="Certificates" columns={['Host', 'Validity', 'Next order', 'Last order']}>
        {sorted.slice(0, ROWS_MAX).map(({ Host, NotAfter, RenewAt, NextTry, Failures, Error: failure }) => {
          const next = RenewAt ?? NextTry
          return (
            <tr key={Host}>
              <th scope="row">{Host}</th>
              <td>{NotAfter ? <Expiry time={NotAfter} /> : 'none yet'}</td>
              <td class="dim">{next ? <When time={next} /> : 'now'}</td>
              <td class={Failures > 0 ? 'failure wrap' : 'dim'}>
                {Failures > 0 ? `${counted(Failures, 'failure')}: ${failure}` : NotAfter ? 'issued' : '–'}
              </td>
            </tr>
          )
        })}
      </Table>
      <More count={sorted.length - ROWS_MAX} />
    </Panel>
  )
}
