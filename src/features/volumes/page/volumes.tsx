import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import type { StickyVolumeList } from '../../../api/engine/sticky-volume-json.ts'
import { transferText, volumeSummaries, type VolumeSummary } from '../../../dashboard/model/volumes.ts'
import { counted, firstSentence, percent } from '../../../dashboard/model/format.ts'
import { linkTo, useDashboard, usePoll } from '../../../dashboard/page/dashboard.ts'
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
import {
  CauseAndRemedy,
  TroubleDetails,
  TroubleLine,
  TroubleLines,
  Prose,
} from '../../../dashboard/page/trouble-list.tsx'

const POLL_MS = 3_000
const ROWS_MAX = 200
const MARKS = { severe: 'failed', warning: 'pending', well: 'running' } as const

interface Volumes {
  /** The volume list; undefined until both volumes and backups have loaded. */
  readonly list: StickyVolumeList | undefined
  readonly summaries: readonly VolumeSummary[]
  readonly error: string | undefined
  readonly refresh: () => void
}

export function useVolumes(): Volumes {
  const { session, troubles } = useDashboard()
  const volumes = usePoll(session, '/shoal/volumes', POLL_MS)
  const backups = usePoll(session, '/shoal/backups', POLL_MS)
  const list = backups.value && volumes.value
  const summaries = list === undefined ? [] : volumeSummaries(list, backups.value ?? [], troubles.value?.Troubles ?? [])
  return { list, summaries, error: volumes.error ?? backups.error, refresh: backups.refresh }
}

/** The volumes page: shows each volume's node, and the copies and backups that would survive the loss of that node. */
export function VolumesView(): VNode {
  const { list, summaries, error } = useVolumes()
  const [filter, setFilter] = useState('')
  const shown = summaries.filter(({ volume: { Name, Node, Services } }) =>
    [Name, Node, ...Services].join(' ').toLowerCase().includes(filter.trim().toLowerCase()),
  )
  const bare = summaries.filter(({ volume, backup }) => volume.Copies.length === 0 && backup?.Last === undefined).length
  const text = counted(summaries.length, 'sticky volume') + (bare > 0 ? `, ${bare} with neither copy nor backup` : '')
  return (
    <>
      <Heading title="Volumes" text={list && text}>
        <input
          aria-label="Filter"
          placeholder="Filter by name"
          value={filter}
          onInput={event => setFilter(event.currentTarget.value)}
        />
      </Heading>
      <FetchError what="The volumes" error={error} />
      {list && <VolumeTroubles list={list} summaries={summaries} />}
      {list && (
        <Panel title="Volumes of services">
          {shown.length === 0 ? (
            <p class="dim">None. A named volume of a service is listed here once its task has run.</p>
          ) : (
            <Table
              isStacked
              label="Volumes"
              columns={['Volume', 'Node', 'Services', 'Copies', 'Last backup', 'Next backup']}
            >
              {shown.slice(0, ROWS_MAX).map(summary => (
                <VolumeRow key={summary.volume.ID} summary={summary} />
              ))}
            </Table>
          )}
          <More count={shown.length - ROWS_MAX} />
        </Panel>
      )}
      <Unused unused={list?.Unused ?? []} />
    </>
  )
}

function VolumeTroubles({ list, summaries }: { readonly list: StickyVolumeList } & Pick<Volumes, 'summaries'>): VNode {
  const { troubleGroups } = useDashboard()
  const lines = [
    ...(list.Undecided ?? []).map(({ Name, Problem }) => (
      <TroubleLine key={`undecided ${Name}`} title={Name} isSevere reason={firstSentence(Problem)}>
        <Prose text={Problem} />
      </TroubleLine>
    )),
    ...summaries.flatMap(summary => {
      const listed = troubleGroups.filter(({ troubles }) => troubles[0]?.Subject.ID === summary.volume.ID)
      if (listed.length > 0) return listed.map(group => <TroubleDetails key={group.key} group={group} />)
      return summary.warnings.length > 0 ? [<VolumeWarnings key={summary.volume.ID} summary={summary} />] : []
    }),
    ...list.Loose.map(({ Name, Service }) => {
      const cause = `Service ${Service} would start with an empty volume on another node`
      return (
        <TroubleLine key={`${Service} ${Name}`} title={Name} isSevere={false} reason={cause}>
          <CauseAndRemedy cause={cause} remedy={`"shoal volume follow ${Service}" keeps it with its data`} />
        </TroubleLine>
      )
    }),
  ]
  return <TroubleLines lines={lines} />
}

/** Shows the warnings reported in a volume's status. */
export function VolumeWarnings({
  summary,
  isOpen,
}: {
  readonly summary: VolumeSummary
  readonly isOpen?: boolean
}): VNode {
  const { volume, warnings, level } = summary
  return (
    <TroubleLine
      title={`${volume.Name} on ${volume.Node}`}
      isSevere={level === 'severe'}
      reason={firstSentence(warnings[0] ?? '')}
      isOpen={isOpen}
    >
      {warnings.map(text => (
        <Prose text={text} />
      ))}
    </TroubleLine>
  )
}

function VolumeRow({ summary: { volume, backup, level, troubles } }: { readonly summary: VolumeSummary }): VNode {
  const { ID, Name, Node, NodeID, State, Services, Copies, Copying } = volume
  return (
    <tr>
      <th scope="row">
        <a class="slot-link" href={linkTo('volume', ID)}>
          <Mark phase={State === 'moving' ? 'starting' : MARKS[level]} />
          {Name}
        </a>
        <VolumeTags volume={volume} troubles={troubles} />
      </th>
      <td>
        <a href={linkTo('node', NodeID)}>{Node}</a>
      </td>
      <td>
        {Services.map(name => (
          <div>
            <ServiceLink name={name} />
          </div>
        ))}
        {Services.length === 0 && <span class="dim">none</span>}
      </td>
      <td>
        {Copies.map(copy => (
          <div>
            {copy.Node}{' '}
            <small>
              <When time={copy.Time} />
            </small>
          </div>
        ))}
        {Copying ? (
          <div class="change">copying {transferText(Copying)}</div>
        ) : (
          Copies.length === 0 && <span class="dim">none</span>
        )}
      </td>
      <td>
        {backup?.Last ? <When time={backup.Last.Time} /> : <span class="dim">never</span>}{' '}
        {backup?.Failure && <span class="tag failure">failed</span>}
      </td>
      <td class="dim">
        <NextBackup backup={backup} />
      </td>
    </tr>
  )
}

export function VolumeTags({
  volume: { State, Move, Secondary },
  troubles,
}: Pick<VolumeSummary, 'volume' | 'troubles'>): VNode {
  return (
    <>
      {troubles.some(({ Kind }) => Kind === 'volume-failover') && <span class="tag failure">lost writes</span>}
      {Move && <span class="tag change">moving {transferText(Move)}</span>}
      {(State === 'away' || State === 'lost') && <span class="tag failure">{State}</span>}
      {Secondary && <span class="tag">of a further replica</span>}
    </>
  )
}

export function NextBackup({ backup }: Pick<VolumeSummary, 'backup'>): VNode {
  const { Running, Restoring, Next } = backup ?? {}
  if (Restoring) return <span class="change">restoring</span>
  if (Running)
    return <span class="change">running{Running.Size ? `, ${percent((Running.Done ?? 0) / Running.Size)}` : ''}</span>
  return Next ? <When time={Next} /> : <>no schedule</>
}

function Unused({ unused }: { readonly unused: NonNullable<StickyVolumeList['Unused']> }): VNode {
  const setAside = unused.filter(({ Expires }) => Expires !== undefined)
  const leftOver = unused.filter(({ Expires }) => Expires === undefined)
  const table = (label: string, rows: typeof unused): VNode => (
    <>
      <Table isStacked label={label} columns={['Volume', 'Node', 'Data of', 'Expires']}>
        {rows.slice(0, ROWS_MAX).map(({ Name, Of, Node, Expires = 'never' }) => (
          <tr>
            <th scope="row">{Name}</th>
            <td>{Node}</td>
            <td>{Of}</td>
            <td class="dim">{Expires === 'never' ? 'never' : <When time={Expires} />}</td>
          </tr>
        ))}
      </Table>
      <More count={rows.length - ROWS_MAX} />
    </>
  )
  return (
    <>
      {setAside.length > 0 && (
        <Panel title="Earlier data, set aside">
          {table('Earlier data', setAside)}
          <p class="legend">
            Kept when a volume was moved, restored or failed over. After a failover, this is the only place that has the
            writes made since the last copy.
          </p>
        </Panel>
      )}
      {leftOver.length > 0 && <Panel title="Data that no service uses">{table('Unused data', leftOver)}</Panel>}
    </>
  )
}
