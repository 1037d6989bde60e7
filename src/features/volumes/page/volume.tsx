import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import type { StickyVolumeJson } from '../../../api/engine/sticky-volume-json.ts'
import { transferText, type VolumeSummary } from '../../../dashboard/model/volumes.ts'
import { size } from '../../../dashboard/model/format.ts'
import { linkTo, useDashboard } from '../../../dashboard/page/dashboard.ts'
import {
  Button,
  Facts,
  Heading,
  Missing,
  More,
  Panel,
  Table,
  FetchError,
  When,
} from '../../../dashboard/page/components.tsx'
import { SubjectTroubles, TroubleLines, Prose } from '../../../dashboard/page/trouble-list.tsx'
import { request } from '../../../dashboard/page/session.ts'
import type { BackupJson } from '../model.ts'
import { NextBackup, useVolumes, VolumeWarnings, VolumeTags } from './volumes.tsx'

const BACKUPS_MAX = 100
/** Length of restic's short snapshot ids. */
const SHORT_SNAPSHOT_ID_LENGTH = 8

/** The detail page of a volume, with its copies and backups. @param name the volume's id or name */
export function VolumeView({ name }: { readonly name: string }): VNode {
  const { session, showNotice } = useDashboard()
  const { list, summaries, error, refresh } = useVolumes()
  const summary = summaries.find(({ volume }) => volume.ID === name || volume.Name === name)
  if (list === undefined) return <FetchError what="The volume" error={error} />
  if (summary === undefined) return <Missing what={`volume ${name}`} />
  const { volume, backup, warnings, troubles } = summary
  const backUp = (): void =>
    void request(session, 'POST', `/shoal/volumes/${encodeURIComponent(volume.Name)}/backup`, {
      From: volume.Node,
    }).then(
      () => {
        showNotice(`The backup of ${volume.Name} has begun`)
        refresh()
      },
      (cause: Error) => showNotice(cause.message, true),
    )
  const title = (
    <>
      {volume.Name} <VolumeTags volume={volume} troubles={troubles} />
    </>
  )
  const text = (
    <>
      On{' '}
      <a class="link" href={linkTo('node', volume.NodeID)}>
        {volume.Node}
      </a>
      , used by {volume.Services.join(', ') || 'no service'}
    </>
  )
  return (
    <>
      <Heading title={title} text={text}>
        {backup?.Secret && <Button onClick={backUp}>Back up now</Button>}
      </Heading>
      <FetchError what="The volume" error={error} />
      <SubjectTroubles id={volume.ID} />
      {warnings.length > 0 && <TroubleLines lines={[<VolumeWarnings summary={summary} isOpen />]} />}
      <div class="columns">
        <div>
          <Copies volume={volume} />
          <Backups volume={volume} backup={backup} />
        </div>
        <div>
          <Schedule backup={backup} />
          <History volume={volume} backup={backup} />
        </div>
      </div>
    </>
  )
}

function Copies({ volume: { Copies: copies, Copying } }: { readonly volume: StickyVolumeJson }): VNode {
  return (
    <Panel title="Copies" side={Copying && `copying ${transferText(Copying)}`}>
      {copies.length === 0 ? (
        <p class="dim">None: while its node is down, no other can take over.</p>
      ) : (
        <Table label="Copies" columns={['Node', 'Data as of', 'Size']}>
          {copies.map(({ Node, Time, Bytes }) => (
            <tr key={Node}>
              <th scope="row">{Node}</th>
              <td>
                <When time={Time} />
              </td>
              <td>{size(Bytes)}</td>
            </tr>
          ))}
        </Table>
      )}
    </Panel>
  )
}

/**
 * Lists the volume's backups. Loads only on request: a node must open the repository, which may cost time and money.
 */
function Backups({ volume, backup }: Pick<VolumeSummary, 'volume' | 'backup'>): VNode {
  const { session } = useDashboard()
  const [found, setFound] = useState<{ readonly backups?: readonly BackupJson[]; readonly text?: string }>({})
  const read = (): void => {
    setFound({ text: 'Reading the repository…' })
    request(session, 'POST', '/shoal/backups/search', { Volume: volume.Name, From: volume.Node }).then(
      all =>
        setFound(
          all.length === 0
            ? { text: 'The repository has none.' }
            : { backups: all.toSorted((a, b) => Date.parse(b.Time) - Date.parse(a.Time)) },
        ),
      (error: Error) => setFound({ text: error.message }),
    )
  }
  const hint = backup?.Secret ? 'They are listed when the repository is read.' : 'The volume has no repository.'
  return (
    <Panel title="Backups" side={backup?.Secret && <Button onClick={read}>Read the repository</Button>}>
      <p class="dim" role="status">
        {found.backups ? found.backups[0]?.Warnings?.join('; ') : (found.text ?? hint)}
      </p>
      {found.backups && (
        <Table label="Backups" columns={['Backup', 'Made', 'On', 'Size']}>
          {found.backups.slice(0, BACKUPS_MAX).map(({ ID, Time, Node, Size }) => (
            <tr key={ID}>
              <th scope="row">
                <code>{ID.slice(0, SHORT_SNAPSHOT_ID_LENGTH)}</code>
              </th>
              <td>
                <When time={Time} />
              </td>
              <td>{Node}</td>
              <td>{size(Size)}</td>
            </tr>
          ))}
        </Table>
      )}
      <More count={(found.backups?.length ?? 0) - BACKUPS_MAX} />
    </Panel>
  )
}

function Schedule({ backup }: Pick<VolumeSummary, 'backup'>): VNode {
  const { Last, Schedule: schedule } = backup ?? {}
  return (
    <Panel title="Schedule of backups">
      <Facts
        facts={{
          Schedule: schedule ? <code>{schedule}</code> : 'none',
          Next: <NextBackup backup={backup} />,
          Last: Last ? <When time={Last.Time} /> : 'never',
          ...(Last && { Size: `${size(Last.Size)}, ${size(Last.Added)} new`, Repository: Last.Repository }),
        }}
      />
    </Panel>
  )
}

function History({ volume: { Origin, MoveFailure }, backup }: Pick<VolumeSummary, 'volume' | 'backup'>): VNode | null {
  const failure = MoveFailure ?? backup?.RestoreFailure
  const entries = [
    Origin ?? [],
    failure ? { ...failure, Message: `A move or restore failed: ${failure.Message}` } : [],
  ].flat()
  if (entries.length === 0) return null
  return (
    <Panel title="History">
      {entries.map(({ Time, Message }) => (
        <>
          <small>
            <When time={Time} />
          </small>
          <Prose text={Message} />
        </>
      ))}
    </Panel>
  )
}
