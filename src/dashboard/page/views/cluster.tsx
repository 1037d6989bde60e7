import type { VNode } from 'preact'
import { someNames } from '../../../api/swarm/trouble/new-trouble.ts'
import { foldRepeats } from '../../model/cluster-state.ts'
import { isUpdating } from '../../model/health.ts'
import { spareManagers, type NodeSummary } from '../../model/overview.ts'
import { outageHeadline, quietHeadline } from '../../model/troubles.ts'
import { counted, percent, size, timeOfDay } from '../../model/format.ts'
import { linkTo, useDashboard, useLoad } from '../dashboard.ts'
import { Find } from '../find.tsx'
import { LoadChart, RangeChoice } from '../load-chart.tsx'
import { Gauge, Heading, More, Panel, FetchError } from '../components.tsx'
import { Notes, TroubleDetails, TroubleLines, Prose } from '../trouble-list.tsx'
import { BUSY_SHARE, NodeMap } from './node-map.tsx'
import { Rollout } from './rollout.tsx'

const ROLLOUTS_MAX = 6
const EVENTS_MAX = 7

export function ClusterView(): VNode {
  const { overview, troubles, troubleGroups, isStale, state, feed } = useDashboard()
  useLoad(['node:*'], ['cluster'])
  const services = [...overview.services.values()]
  const total = (field: 'running' | 'wanted'): number => services.reduce((sum, service) => sum + service[field], 0)
  // A service that is in the list of troubles gets no separate update card.
  const listed = new Set(troubleGroups.map(({ key }) => key))
  const updates = services.filter(({ service }) => isUpdating(service) && !listed.has(service.id))
  const isUnknown = isStale || troubles.error !== undefined
  const notes = troubles.value?.Notes ?? []
  const busyNodes = [...overview.nodes.values()].filter(
    ({ node }) => node.state === 'ready' && (state.latest.get(`node:${node.id}`)?.[1] ?? 0) > BUSY_SHARE * node.cpus,
  )
  const starved = new Set([...busyNodes.map(({ node }) => node.name), ...notes.map(({ Subject }) => Subject.Name)])
  const quietTitle =
    troubles.value && (starved.size > 0 ? `Short of CPU: ${someNames([...starved])}` : quietHeadline(troubles.value))
  const noTroublesTitle = isUnknown ? 'The present state is unknown' : (quietTitle ?? 'Cluster')
  const backupNote = troubles.value?.Cluster?.BackupNote
  const outage = outageHeadline(troubleGroups)
  const title =
    troubleGroups.length === 0
      ? noTroublesTitle
      : `${counted(troubleGroups.length, 'thing needs', 'things need')} attention`
  const text =
    `${isStale ? 'Last known: ' : ''}${total('running').toLocaleString('en')} of ${counted(total('wanted'), 'task')} ` +
    `running on ${counted(overview.nodes.size, 'node')}.` +
    (updates.length > 0 ? ` ${counted(updates.length, 'update')} in progress.` : '')
  return (
    <>
      <Heading title={outage === undefined ? title : <span class="failure">{outage}</span>} text={text}>
        <Find />
      </Heading>
      {feed.outage === undefined && <FetchError what="The troubles" error={troubles.error} />}
      <TroubleLines
        lines={troubleGroups.map(group => (
          <TroubleDetails key={group.key} group={group} />
        ))}
      />
      <More count={troubles.value?.Omitted ?? 0} />
      <Notes notes={notes} />
      <div class="columns">
        <div>
          <NodeMap />
          {backupNote && (
            <div class="note">
              <Prose text={backupNote} />
            </div>
          )}
        </div>
        <div>
          {updates.slice(0, ROLLOUTS_MAX).map(summary => (
            <Rollout key={summary.service.id} summary={summary} />
          ))}
          <ClusterLoad />
          {state.info?.role === 'manager' && <Managers />}
          <Panel title="Recent events" side={<a href={linkTo('events')}>All events</a>}>
            <ol class="recent">
              {foldRepeats(state.events.toReversed())
                .slice(0, EVENTS_MAX)
                .map(({ atMs, name, text, tone }) => (
                  <li>
                    <time>{timeOfDay(atMs).slice(0, 5)}</time>
                    <span>
                      <b class={tone}>{name}</b> {text}
                    </span>
                  </li>
                ))}
            </ol>
            {state.events.length === 0 && <p class="dim">None yet</p>}
          </Panel>
        </div>
      </div>
    </>
  )
}

function ClusterLoad(): VNode {
  const { overview, state } = useDashboard()
  const up = [...overview.nodes.values()].filter(({ node }) => node.state === 'ready')
  const total = (of: (node: NodeSummary) => number): number => up.reduce((sum, node) => sum + of(node), 0)
  const [cpus, bytes] = [total(({ node }) => node.cpus), total(({ node }) => node.memoryBytes)]
  // A sample is [time, CPUs, memory bytes].
  const [latest, samples] = [state.latest.get('cluster'), state.history.get('cluster')]
  return (
    <Panel title="Load" side={<RangeChoice />}>
      <Gauge value={latest ? percent(latest[1] / cpus) : '–'} text={`of ${counted(cpus, 'CPU')}`}>
        <LoadChart samples={samples} of="CPU" capacity={cpus} reserved={total(node => node.reservedCpus)} />
      </Gauge>
      <Gauge value={latest ? percent(latest[2] / bytes) : '–'} text={`of ${size(bytes)}`}>
        <LoadChart samples={samples} of="memory" capacity={bytes} reserved={total(node => node.reservedBytes)} />
      </Gauge>
    </Panel>
  )
}

function Managers(): VNode {
  const { overview, isStale } = useDashboard()
  const managers = [...overview.nodes.values()].flatMap(({ node }) => (node.manager === undefined ? [] : [node]))
  const spare = spareManagers(managers)
  const leader = isStale ? undefined : managers.find(({ manager }) => manager === 'leader')
  const missing = managers.filter(({ manager }) => manager === 'unreachable').map(({ name }) => name)
  return (
    <Panel title="Managers">
      <p class="seats">
        {managers.map(({ name, manager = '' }) => (
          <i class={manager} role="img" aria-label={`${name}: ${manager}`} title={`${name}: ${manager}`} />
        ))}
        <b>{leader === undefined ? 'No leader known' : spare > 0 ? `${spare} may fail` : 'None may fail'}</b>
      </p>
      <p class="dim">
        {leader !== undefined && `${leader.name} is the leader. `}
        {missing.length > 0 && `Unreachable: ${missing.join(', ')}. `}
        {managers.length < 3 && 'Three managers survive the loss of one.'}
      </p>
    </Panel>
  )
}
