import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { ROLES, type Invitation } from '../../api/dashboard/access.ts'
import type { TokenJson } from '../../api/engine/access-json.ts'
import { parseDurationWithDaysNs } from '../../base/duration.ts'
import { useDashboard, usePoll } from '../../dashboard/page/dashboard.ts'
import { Dialog, Field, RemoveButton } from '../../dashboard/page/dialog.tsx'
import { Button, FetchError, Heading, Panel, Table, When } from '../../dashboard/page/components.tsx'
import { usePages } from '../../dashboard/page/pagination.tsx'
import { request } from '../../dashboard/page/session.ts'
import { Prose } from '../../dashboard/page/trouble-list.tsx'

const POLL_MS = 5_000
const PAGE_ROWS = 20

/** The dashboard's Access page: the people and tokens that `shoal token ls` lists. */
export function AccessView(): VNode {
  const { session, showDialog } = useDashboard()
  const { value, error, refresh } = usePoll(session, '/shoal/tokens', POLL_MS)
  const [invitation, setInvitation] = useState<Invitation>()
  const onInvite = (created: Invitation): void => {
    setInvitation(created)
    refresh()
  }
  const revoke = async ({ ID, Name }: Pick<TokenJson, 'ID' | 'Name'>): Promise<void> => {
    // The audit log records what the request names, and a name tells more there than an id.
    const isOnlyOne = value?.filter(each => each.Name === Name).length === 1
    await request(session, 'DELETE', `/shoal/tokens/${encodeURIComponent(isOnlyOne ? Name : ID)}`)
    refresh()
  }
  return (
    <>
      <Heading title="Access" text="Who can use the dashboard and the API by HTTPS">
        <Button isPrimary onClick={() => showDialog(<InviteDialog onInvite={onInvite} />)}>
          Invite…
        </Button>
      </Heading>
      <FetchError what="People and tokens" error={error} />
      {invitation && (
        <p class="added" role="status">
          The invitation's link, which is not shown again: <code>{invitation.Link}</code>
        </p>
      )}
      {value && (
        <>
          <Credentials
            title="People"
            all={value.filter(({ Kind }) => Kind !== 'token')}
            emptyText="Nobody is invited or signed in."
            onRevoke={revoke}
          />
          <Credentials
            title="Tokens"
            all={value.filter(({ Kind }) => Kind === 'token')}
            emptyText={'None. "shoal token create" makes one.'}
            onRevoke={revoke}
          />
        </>
      )}
    </>
  )
}

interface CredentialsProps {
  readonly title: string
  readonly all: readonly TokenJson[]
  readonly emptyText: string
  readonly onRevoke: (token: Pick<TokenJson, 'ID' | 'Name'>) => Promise<void>
}

function Credentials({ title, all, emptyText, onRevoke }: CredentialsProps): VNode {
  const { rows, pager } = usePages(all.toReversed(), PAGE_ROWS)
  return (
    <Panel title={title} side={pager}>
      {rows.length === 0 ? (
        <Prose text={emptyText} />
      ) : (
        <Table isStacked label={title} columns={['Name', 'Role', 'Created', 'Expires', 'Action']}>
          {rows.map(({ ID, Name, Kind, Role, Stacks, CreatedAt, ExpiresAt }) => (
            <tr key={ID}>
              <th scope="row">
                {Name} {Kind !== 'token' && <span class="tag">{Kind}</span>}
              </th>
              <td class="wrap">{Stacks.length === 0 ? Role : `${Role} of ${Stacks.join(', ')}`}</td>
              <td class="dim">
                <When time={CreatedAt} />
              </td>
              <td class="dim">
                <When time={ExpiresAt} />
              </td>
              <td>
                <RemoveButton
                  verb="Revoke"
                  what={`the ${Kind} of ${Name}`}
                  onSubmit={async () => onRevoke({ ID, Name })}
                >
                  Its open pages and terminals close. The tokens and invitations that were created with it are revoked
                  too.
                </RemoveButton>
              </td>
            </tr>
          ))}
        </Table>
      )}
    </Panel>
  )
}

function InviteDialog({ onInvite }: { readonly onInvite: (invitation: Invitation) => void }): VNode {
  const { session } = useDashboard()
  const invite = async (field: (name: string) => string): Promise<void> => {
    const durationNs = parseDurationWithDaysNs(field('for'))
    if (durationNs === undefined) throw new Error(`"${field('for')}" is not a duration such as 8h or 7d.`)
    const body = { Name: field('name'), Role: field('role'), Seconds: Math.ceil(durationNs / 1e9) }
    onInvite(await request(session, 'POST', '/shoal/dashboard/invitations', body))
  }
  return (
    <Dialog title="Invite a person" action="Invite" onSubmit={invite}>
      <Field name="name" label="Name" hint="ada" />
      <label class="field">
        <span>Role</span>
        <select name="role">
          {ROLES.map(role => (
            <option>{role}</option>
          ))}
        </select>
      </label>
      <Field name="for" label="For" value="8h" />
    </Dialog>
  )
}
