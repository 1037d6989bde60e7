/** The buttons that roll a stack back and remove it. Each shows its plan before it changes anything. */
import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import type { Session } from '../../api/dashboard/access.ts'
import { restoresSecrets, targetText } from '../../api/engine/revision-text.ts'
import type { StackDeployed, StackPlan, StackRollbackRequest } from '../../api/engine/stack-json.ts'
import type { Secret } from '../../api/engine/swarm-json.ts'
import { STACK_LABEL } from '../../api/swarm/stack.ts'
import { runningJobs } from '../../api/engine/stack-jobs.ts'
import type { FollowJson } from '../../features/follow/model/json.ts'
// Adds the response types of the preview routes to `Answers`; no other file of the page imports them.
import type {} from '../../features/previews/model.ts'
import type { Deployment } from '../model/deployments.ts'
import { stackPath, type StackSummary } from '../model/stacks.ts'
import { counted } from '../model/format.ts'
import { linkTo, useDashboard, useHasRole } from './dashboard.ts'
import { Dialog } from './dialog.tsx'
import { Button } from './components.tsx'
import { Plan } from './plan.tsx'
import { request } from './session.ts'

interface RollBackProps {
  readonly stack: string
  readonly newest: Deployment
  /** Absent: the last revision that ran well. */
  readonly revision?: number
  readonly onChange: () => void
}

export function RollBackStack({ stack, newest, revision, onChange }: RollBackProps): VNode | null {
  const { session, showDialog, showNotice } = useDashboard()
  if (!useHasRole('admin')) return null
  const post = async <T extends StackPlan | StackDeployed>(
    query: '' | '?plan=1',
    body: StackRollbackRequest,
  ): Promise<T> =>
    request(session, 'POST', `${stackPath(stack, 'rollback')}${query}`, { Revision: revision, ...body }) as Promise<T>
  const rollBack = async (body: StackRollbackRequest): Promise<void> => {
    await refuseWhileJobRuns(session, stack)
    const { Revision } = await post<StackDeployed>('', body)
    showNotice(`rolling ${stack} back, as revision ${Revision}`)
    onChange()
  }
  const review = async (): Promise<void> => {
    const plan = await post<StackPlan>('?plan=1', {})
    const unnamed = revision === undefined ? 'the last revision that ran well' : `revision ${revision}`
    const target = plan.Target === undefined ? unnamed : targetText(plan.Target)
    if (!plan.HasChanges) return showNotice(`a rollback to ${target} would change nothing`)
    const canKeep = plan.Target !== undefined && restoresSecrets(plan)
    const keepingPlan = canKeep ? await post<StackPlan>('?plan=1', { KeepSecrets: true }) : undefined
    showDialog(<RollbackDialog {...{ stack, newest, target, plan, keepingPlan, rollBack }} />)
  }
  const onClick = (): void => void review().catch((error: Error) => showNotice(error.message, true))
  return revision === undefined ? (
    <Button icon="undo" onClick={onClick}>
      Roll back…
    </Button>
  ) : (
    <Button label={`Return to this revision: ${revision}`} onClick={onClick}>
      Return to this…
    </Button>
  )
}

interface RollbackDialogProps extends Pick<RollBackProps, 'stack' | 'newest'> {
  readonly target: string
  readonly plan: StackPlan
  /** The plan that leaves all secrets their present values; absent if `plan` does so too. */
  readonly keepingPlan: StackPlan | undefined
  readonly rollBack: (body: StackRollbackRequest) => Promise<void>
}

function RollbackDialog({ stack, newest, target, plan, keepingPlan, rollBack }: RollbackDialogProps): VNode {
  const [KeepSecrets, setKeepSecrets] = useState(false)
  const chosen = (KeepSecrets && keepingPlan) || plan
  return (
    <Dialog
      title={`Roll back ${stack}?`}
      action="Roll back"
      onSubmit={async () => rollBack({ PlanID: chosen.ID, KeepSecrets })}
    >
      <p>It returns to {target}. The data in its volumes stays as it is.</p>
      {newest.state === 'running' && <p class="warning">Revision {newest.number} is still rolling out.</p>}
      {keepingPlan && (
        <label class="legend">
          <input
            type="checkbox"
            checked={KeepSecrets}
            onChange={event => setKeepSecrets(event.currentTarget.checked)}
          />
          Keep the present values of secrets
        </label>
      )}
      <Plan plan={chosen} />
    </Dialog>
  )
}

interface RemoveProps {
  readonly stack: StackSummary
  /** Set if the stack is deployed from a git repository that it follows. */
  readonly follow: FollowJson | undefined
}

export function RemoveStack({ stack: { name, services }, follow }: RemoveProps): VNode | null {
  const { session, showDialog, showNotice } = useDashboard()
  if (!useHasRole('admin')) return null
  const namesOf = async (kind: 'secret' | 'config' | 'network'): Promise<readonly string[]> => {
    const all: readonly (Secret & { readonly Name?: string })[] = await request(
      session,
      'GET',
      withStackFilter(`/${kind}s`, name),
    )
    return all.map(({ Name, Spec }) => `${kind} ${Name ?? Spec?.Name}`)
  }
  const remove = async (): Promise<void> => {
    await request(session, 'DELETE', stackPath(name))
    showNotice(`removed the stack ${name}`)
    location.hash = linkTo('stacks')
  }
  const review = async (): Promise<void> => {
    const [previews, ...others] = await Promise.all([
      request(session, 'GET', '/shoal/previews'),
      namesOf('secret'),
      namesOf('config'),
      namesOf('network'),
    ])
    const stopped = services.map(
      ({ service, running }) => `service ${service.name}${running > 0 ? `: stops ${counted(running, 'task')}` : ''}`,
    )
    showDialog(
      <Dialog title={`Remove ${name}?`} action="Remove" onSubmit={remove}>
        <ul class="plain-list">
          {[...stopped, ...others.flat()].map(line => (
            <li>{line}</li>
          ))}
        </ul>
        <p>Its revisions are removed too, so no rollback can undo this.</p>
        {previews.some(({ Stack }) => Stack === name) ? (
          <p class="warning">This is a preview: its volumes are deleted with it.</p>
        ) : (
          <p>The data in its volumes stays.</p>
        )}
        {follow && (
          <p class="warning">
            It follows {follow.Repository}, and a commit or a sync deploys it again. To end that, run{' '}
            <code>shoal stack unfollow {name}</code>.
          </p>
        )}
      </Dialog>,
    )
  }
  return <Button onClick={() => void review().catch((error: Error) => showNotice(error.message, true))}>Remove…</Button>
}

/**
 * Throws while the stack runs a one-shot Compose service (a "job" of `shoal up`), because a deployment could interrupt
 * a migration. The CLI waits instead.
 */
export async function refuseWhileJobRuns(session: Session, stack: string): Promise<void> {
  const [services, tasks] = await Promise.all([
    request(session, 'GET', withStackFilter('/services', stack)),
    request(session, 'GET', withStackFilter('/tasks', stack)),
  ])
  const running = runningJobs(services, tasks)
  if (running.length > 0) throw new Error(`The job ${running.join(', ')} is running. Try again when it has ended.`)
}

function withStackFilter<List extends string>(list: List, stack: string): `${List}?${string}` {
  return `${list}?filters=${encodeURIComponent(JSON.stringify({ label: [`${STACK_LABEL}=${stack}`] }))}`
}
