import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import type { TroubleJson } from '../../api/engine/trouble-json.ts'
import { parseDurationWithDaysNs } from '../../base/duration.ts'
import { counted, dayAndTime } from '../../dashboard/model/format.ts'
import { useDashboard, useHasRole, usePoll } from '../../dashboard/page/dashboard.ts'
import { Dialog, Field, RemoveButton } from '../../dashboard/page/dialog.tsx'
import { usePages } from '../../dashboard/page/pagination.tsx'
import { Button, Heading, Mark, Panel, Table, FetchError, When } from '../../dashboard/page/components.tsx'
import { TroubleDetails, TroubleLine, TroubleLines } from '../../dashboard/page/trouble-list.tsx'
import { request } from '../../dashboard/page/session.ts'
import {
  type AddChannelRequest,
  type AddChannelResponse,
  type AlertJson,
  type ChannelJson,
  type ChannelKind,
  type MuteJson,
  type SentAlertJson,
  muteMatches,
} from './model.ts'

const PATH = '/shoal/alerts'
const POLL_MS = 3_000
const HISTORY_PAGE_ROWS = 10
const STATES: Readonly<Record<AlertJson['State'], string>> = { open: 'alert', muted: 'muted', clearing: 'clearing' }
const KINDS: readonly ChannelKind[] = [
  'webhook',
  'slack',
  'discord',
  'telegram',
  'ntfy',
  'mail',
  'heartbeat',
  'apprise',
]

type AddedChannel = AddChannelResponse & { readonly Name: string }

interface Changes {
  readonly onChange: () => void
}

/** The dashboard's alerts page: open troubles, sent alerts, the channels' delivery state, and mutes. */
export function AlertsView(): VNode {
  const { session, state, troubles, troubleGroups, showDialog } = useDashboard()
  const { value, error, refresh } = usePoll(session, state.info?.role === 'manager' ? PATH : undefined, POLL_MS)
  const mayChange = useHasRole('admin')
  const open = troubles.value?.Troubles ?? []
  const alerts = new Map(value?.Alerts.map(alert => [alert.ID, alert]))
  const clearing = [...alerts.values()].filter(({ ID }) => !open.some(trouble => trouble.ID === ID))
  const mute = (match: string): void => showDialog(<MuteDialog match={match} onChange={refresh} />)
  const stateOf = ({ ID, Kind, Subject }: TroubleJson): AlertJson['State'] | undefined =>
    alerts.get(ID)?.State ??
    (value?.Mutes.some(({ Match }) => muteMatches(Match, [ID, Kind, Subject.Name])) ? 'muted' : undefined)
  const lines = troubleGroups
    .filter(group => group.troubles.length > 0)
    .map(group => {
      const states = group.troubles.map(stateOf)
      const shown = states.includes('open') ? 'open' : states[0]
      const tag = value && (
        <span class={shown === 'open' ? 'tag failure' : 'tag'}>{shown ? STATES[shown] : 'no alert yet'}</span>
      )
      return (
        <TroubleDetails key={group.key} group={group} tag={tag}>
          {group.troubles
            .filter(trouble => mayChange && stateOf(trouble) !== 'muted')
            .map(({ ID, Kind, Title }) => (
              <Button label={`Mute: ${Title}`} onClick={() => mute(ID)}>
                {group.troubles.length > 1 ? `Mute ${Kind}…` : 'Mute…'}
              </Button>
            ))}
        </TroubleDetails>
      )
    })
  const clearingLines = clearing.map(({ ID, Title, State }) => (
    <TroubleLine key={ID} title={Title} isSevere={false} note={<span class="tag">{STATES[State]}</span>}>
      <p>It is no longer among the troubles.</p>
    </TroubleLine>
  ))
  const text = `${counted(open.length, 'open trouble')}${value ? `, ${counted(value.Channels.length, 'channel')}` : ''}`
  return (
    <>
      <Heading title="Alerts" text={troubles.value && text}>
        {mayChange && <Button onClick={() => mute('')}>Mute all…</Button>}
      </Heading>
      <FetchError what="The troubles" error={troubles.error} />
      <FetchError what="Channels and mutes" error={error} />
      <TroubleLines lines={[...lines, ...clearingLines]} />
      {value?.History && <History sent={value.History} />}
      {value && <Channels channels={value.Channels} onChange={refresh} />}
      {value && <Mutes mutes={value.Mutes} onChange={refresh} />}
    </>
  )
}

/** The table of sent alerts, with their delivery state for each channel. */
function History({ sent }: { readonly sent: readonly SentAlertJson[] }): VNode {
  const { rows, pager } = usePages(sent, HISTORY_PAGE_ROWS)
  return (
    <Panel title="History" side={pager}>
      {rows.length === 0 ? (
        <p class="dim">No alert has been sent</p>
      ) : (
        <Table isStacked label="Sent alerts" columns={['Alert', 'Status', 'Time', 'Channels']}>
          {rows.map(({ Time, Title, Status, Severity, Channels }) => (
            <tr>
              <th scope="row" class="wrap">
                {Title}
              </th>
              <td>
                <span class={Status === 'resolved' ? 'tag' : Severity === 'critical' ? 'tag failure' : 'tag warning'}>
                  {Status === 'firing' ? Severity : Status}
                </span>
              </td>
              <td class="dim">{dayAndTime(Date.parse(Time))}</td>
              <td class="dim wrap">{Channels.map(({ Name, State }) => `${Name}: ${State}`).join(', ')}</td>
            </tr>
          ))}
        </Table>
      )}
    </Panel>
  )
}

function Channels({ channels, onChange }: Changes & { readonly channels: readonly ChannelJson[] }): VNode {
  const { session, showDialog } = useDashboard()
  const mayTest = useHasRole('admin')
  const [added, setAdded] = useState<AddedChannel>()
  const onAdd = (channel: AddedChannel): void => {
    setAdded(channel)
    onChange()
  }
  const remove = async (name: string): Promise<void> => {
    await request(session, 'DELETE', `${PATH}/channels/${encodeURIComponent(name)}`)
    setAdded(undefined)
    onChange()
  }
  const side = mayTest && <Button onClick={() => showDialog(<ChannelDialog onAdd={onAdd} />)}>Add a channel…</Button>
  if (channels.length === 0)
    return (
      <Panel title="Channels" side={side}>
        <p class="dim">None, so nobody is notified. An administrator can add one.</p>
      </Panel>
    )
  return (
    <Panel title="Channels" side={side}>
      {added && <AddedNote channel={added} />}
      <Table
        isStacked
        label="Channels"
        columns={['Channel', 'Delivery', 'Waiting', 'Last message', ...(mayTest ? ['Actions'] : [])]}
      >
        {channels.map(({ Name, Kind, Waiting, SentAt, FailingSince, Error: failure }) => (
          <tr key={Name}>
            <th scope="row">
              {Name} <span class="tag">{Kind}</span>
            </th>
            <td class="wrap">
              <Mark phase={FailingSince ? 'failed' : SentAt ? 'running' : 'ended'} />
              {FailingSince ? (
                <>
                  failing since <When time={FailingSince} />: {failure}
                </>
              ) : SentAt ? (
                'works'
              ) : (
                'nothing sent yet'
              )}
            </td>
            <td>{Waiting}</td>
            <td class="dim">{SentAt ? <When time={SentAt} /> : '–'}</td>
            {mayTest && (
              <td>
                <TestButton name={Name} onChange={onChange} />{' '}
                <RemoveButton verb="Remove" what={`the channel ${Name}`} onSubmit={async () => remove(Name)}>
                  It gets no more alerts{channels.length === 1 && ', so nobody is notified'}.
                </RemoveButton>
              </td>
            )}
          </tr>
        ))}
      </Table>
    </Panel>
  )
}

function ChannelDialog({ onAdd }: { readonly onAdd: (channel: AddedChannel) => void }): VNode {
  const { session } = useDashboard()
  const add = async (field: (name: string) => string): Promise<void> => {
    const body: AddChannelRequest = { Name: field('name'), Address: field('address'), Kind: field('kind') }
    onAdd({ ...(await request(session, 'POST', `${PATH}/channels`, body)), Name: body.Name })
  }
  return (
    <Dialog title="Add a channel" action="Add" onSubmit={add}>
      <Field name="name" label="Name" hint="ops" />
      <Field name="address" label="Address" hint="https://hooks.slack.com/services/…" />
      <label class="field">
        <span>Kind</span>
        <select name="kind">
          <option value="">by the address</option>
          {KINDS.map(kind => (
            <option>{kind}</option>
          ))}
        </select>
      </label>
      <p class="dim">The address is stored like a secret, and is not shown again.</p>
    </Dialog>
  )
}

/** Stays until the view is left, because a webhook's signing key cannot be read again. */
function AddedNote({ channel: { Name, Kind, SigningKey, Warnings } }: { readonly channel: AddedChannel }): VNode {
  return (
    <div class="added" role="status">
      <p>
        Added {Name} ({Kind}).
        {SigningKey && (
          <>
            {' '}
            Its signing key, which is not shown again: <code>{SigningKey}</code>
          </>
        )}
      </p>
      {Warnings.map(warning => (
        <p class="warning">{warning}</p>
      ))}
    </div>
  )
}

function TestButton({ name, onChange }: Changes & { readonly name: string }): VNode {
  const { session, showNotice } = useDashboard()
  const [isBusy, setBusy] = useState(false)
  const test = async (): Promise<void> => {
    if (isBusy) return
    setBusy(true)
    const { Error: failure } = await request(
      session,
      'POST',
      `${PATH}/channels/${encodeURIComponent(name)}/test`,
    ).catch((error: Error) => ({ Error: error.message }))
    showNotice(
      failure === undefined ? `Channel ${name} received the test message` : `Channel ${name}: ${failure}`,
      failure !== undefined,
    )
    setBusy(false)
    onChange()
  }
  return (
    <Button label={`Test ${name}`} onClick={() => void test()}>
      {isBusy ? 'Sending…' : 'Test'}
    </Button>
  )
}

function Mutes({ mutes, onChange }: Changes & { readonly mutes: readonly MuteJson[] }): VNode {
  const { session, troubles, showNotice } = useDashboard()
  const mayEnd = useHasRole('admin')
  const end = (match: string): void =>
    void request(session, 'DELETE', `${PATH}/mutes?match=${encodeURIComponent(match)}`).then(onChange, (error: Error) =>
      showNotice(error.message, true),
    )
  const nameOf = (match: string): string =>
    troubles.value?.Troubles.find(({ ID }) => ID === match)?.Title ?? (match || 'all alerts')
  return (
    <Panel title="Mutes">
      {mutes.length === 0 ? (
        <p class="dim">None</p>
      ) : (
        <Table label="Mutes" columns={['Of', 'Ends', ...(mayEnd ? ['End'] : [])]}>
          {mutes.map(({ Match, Until }) => (
            <tr key={Match}>
              <td class="wrap">{nameOf(Match)}</td>
              <td class="dim">
                <When time={Until} />
              </td>
              {mayEnd && (
                <td>
                  <Button label={`End now: ${nameOf(Match)}`} onClick={() => end(Match)}>
                    End now
                  </Button>
                </td>
              )}
            </tr>
          ))}
        </Table>
      )}
    </Panel>
  )
}

function MuteDialog({ match, onChange }: Changes & { readonly match: string }): VNode {
  const { session } = useDashboard()
  const mute = async (text: string): Promise<void> => {
    const Seconds = Math.ceil((parseDurationWithDaysNs(text.replaceAll(' ', '').toLowerCase()) ?? 0) / 1e9)
    if (Seconds <= 0) throw new Error(`"${text}" is not a duration such as 30m, 2h or 1d.`)
    await request(session, 'POST', `${PATH}/mutes`, { Match: match, Seconds })
    onChange()
  }
  return (
    <Dialog
      title={match === '' ? 'Mute all alerts?' : 'Mute this alert?'}
      action="Mute"
      onSubmit={async field => mute(field('for'))}
    >
      <p>No message is sent meanwhile. Alerts that are still open are sent when the mute ends.</p>
      <Field name="for" label="For" value="1h" />
    </Dialog>
  )
}
