import type { VNode } from 'preact'
import { useDashboard, useHasRole, usePoll } from '../../dashboard/page/dashboard.ts'
import { Dialog } from '../../dashboard/page/dialog.tsx'
import { Button } from '../../dashboard/page/components.tsx'
import { request } from '../../dashboard/page/session.ts'
import { FOLLOWS_PATH, shortId, type FollowJson, type FollowState } from './model/json.ts'

const POLL_MS = 3_000
const TONES: Readonly<Record<FollowState, string>> = {
  pending: 'change',
  syncing: 'change',
  synced: '',
  paused: 'change',
  planned: 'change',
  drifted: 'warning',
  held: 'warning',
  unconfirmed: 'warning',
  failed: 'failure',
  'rolled back': 'failure',
  unreachable: 'failure',
}

/** The stacks that follow a repository; none on a worker. */
export function useFollows(): readonly FollowJson[] {
  return usePoll(useDashboard().session, FOLLOWS_PATH, POLL_MS).value ?? []
}

/** Shows a stack's deployed commit, its sync state with the reason, and a Sync button. */
export function FollowLine({ follow }: { readonly follow: FollowJson | undefined }): VNode | null {
  const { session, showDialog, showNotice } = useDashboard()
  const maySync = useHasRole('admin')
  if (follow === undefined) return null
  const { Stack, Repository, State, Reason, Deployed, Head, Output } = follow
  const sync = async (): Promise<void> => {
    // Approving a plan must deploy only the commit that was planned.
    const body = State === 'planned' ? { Commit: Head?.ID } : {}
    await request(session, 'POST', `/shoal/stacks/${encodeURIComponent(Stack)}/sync`, body)
    showNotice(`syncing ${Stack}`)
  }
  const ask = (): void =>
    showDialog(
      <Dialog title={`Sync ${Stack}?`} action="Sync" onSubmit={sync}>
        <p>The last commit of {Repository} is deployed. This reverts any rollback and manual changes.</p>
        {Output && (
          <pre class="text" role="group" aria-label="Output of the last attempt" tabIndex={0}>
            {Output}
          </pre>
        )}
      </Dialog>,
    )
  return (
    <div class="follow">
      <span class={`tag ${TONES[State]}`}>{State}</span>
      {Deployed && (
        <span>
          <code title={Deployed.ID}>{shortId(Deployed)}</code> {Deployed.Subject}
        </span>
      )}
      <span class="dim">{Repository}</span>
      {maySync && (
        <Button label={`Sync ${Stack}…`} onClick={ask}>
          Sync…
        </Button>
      )}
      {Reason !== '' && <p>{Reason}</p>}
    </div>
  )
}
