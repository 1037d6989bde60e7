import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import type { StackFileRequest } from '../../../api/dashboard/actions.ts'
import type { StackDeployed, StackPlan } from '../../../api/engine/stack-json.ts'
import { withSizeUnits } from '../../model/format.ts'
import { stackPath } from '../../model/stacks.ts'
import { linkTo, useDashboard, useGet, useHasRole } from '../dashboard.ts'
import { Dialog } from '../dialog.tsx'
import { useDraft } from '../drafts.ts'
import { Button, Heading, Panel } from '../components.tsx'
import { Plan } from '../plan.tsx'
import { request } from '../session.ts'
import { refuseWhileJobRuns } from '../stack-actions.tsx'

const EXAMPLE = 'services:\n  web:\n    image: nginx\n    ports: ["8080:80"]\n'
const ROWS_MIN = 16

/** The page of a stack's file. @param name empty: a new stack */
export function StackFileView({ name }: { readonly name: string }): VNode {
  if (!useHasRole('admin')) return <Heading title="This view is for administrators, at a manager" />
  const title = (
    <>
      <a class="parent" href={name === '' ? linkTo('stacks') : linkTo('stack', name)}>
        {name || 'Stacks'}
      </a>{' '}
      <span class="dim">/</span> {name === '' ? 'new' : 'file'}
    </>
  )
  return (
    <>
      <Heading title={title} text="This tab keeps your edits until you deploy or discard them." />
      <StackEditor stack={name} />
    </>
  )
}

/**
 * The editor of a stack's file. It shows the plan for review, and then deploys exactly that plan.
 * @param stack the stack's name; empty for a new stack
 */
function StackEditor({ stack }: { readonly stack: string }): VNode {
  const { session, showDialog, showNotice } = useDashboard()
  const deployedFile = useGet(stack === '' ? undefined : stackPath(stack, 'file'))
  const [edited, setEdited] = useDraft(stack)
  const [name, setName] = useState(stack)
  const [shouldPrune, setShouldPrune] = useState(false)
  const [isUncovered, setUncovered] = useState(edited !== undefined)
  const [error, setError] = useState('')
  const text = edited ?? withSizeUnits(deployedFile.value?.File ?? (stack === '' ? EXAMPLE : ''))
  const post = async <T extends StackPlan | StackDeployed>(
    query: '' | '?plan=1',
    more: Partial<StackFileRequest> = {},
  ): Promise<T> =>
    request(session, 'POST', `${stackPath(name.trim(), 'file')}${query}`, {
      File: text,
      Prune: shouldPrune,
      ...more,
    }) as Promise<T>
  const deploy = async (PlanID: string): Promise<void> => {
    await refuseWhileJobRuns(session, name.trim())
    const { Name, Revision } = await post<StackDeployed>('', { PlanID, OnFailure: 'rollback' })
    showNotice(`deploying ${Name} as revision ${Revision}`)
    setEdited(undefined)
    location.hash = linkTo('stack', Name)
  }
  const review = async (): Promise<void> => {
    setError('')
    if (name.trim() === '') throw new Error('The stack needs a name.')
    const plan = await post<StackPlan>('?plan=1')
    if (!plan.HasChanges) return showNotice('the file is valid, and changes nothing')
    showDialog(
      <Dialog title={`Deploy ${name}?`} action="Deploy" onSubmit={async () => deploy(plan.ID)}>
        <Plan plan={plan} />
        {stack !== '' && <p>If a service fails to start, the cluster rolls the stack back.</p>}
        <p class="dim">A stack with a bind mount can act as root on the nodes.</p>
      </Dialog>,
    )
  }
  const copy = async (): Promise<void> => {
    await navigator.clipboard.writeText(text)
    showNotice('copied')
  }
  const run = (action: () => Promise<void>) => (): void =>
    void action().catch((cause: Error) => setError(cause.message))
  const side = (
    <>
      {edited !== undefined && <Button onClick={() => setEdited(undefined)}>Discard changes</Button>}
      <Button onClick={run(copy)}>Copy</Button>
      <Button isPrimary onClick={run(review)}>
        Check and deploy…
      </Button>
    </>
  )
  // As on a service's page, values appear only on request. Masking them in the text would deploy the masks.
  if (stack !== '' && !isUncovered && /^ +environment:/m.test(text))
    return (
      <Panel title={`${stack}.yaml`} side={<Button onClick={() => setUncovered(true)}>Show the file</Button>}>
        <p class="dim">It has the values of variables, which may be passwords.</p>
      </Panel>
    )
  const lines = text.split('\n')
  return (
    <Panel title={stack === '' ? 'New stack' : `${stack}.yaml`} side={side}>
      {(error || deployedFile.error) && (
        <pre class="failure text" role="alert">
          {error || deployedFile.error}
        </pre>
      )}
      {stack === '' && (
        <div class="fields">
          <label class="field">
            <span>Name of the stack</span>
            <input value={name} onInput={event => setName(event.currentTarget.value)} />
          </label>
          <label class="field">
            <span>Load a file</span>
            <input
              type="file"
              onChange={({ currentTarget: { files } }) => run(async () => setEdited(await files?.[0]?.text()))()}
            />
          </label>
        </div>
      )}
      <div class="editor">
        <pre aria-hidden="true">{lines.map((_, at) => at + 1).join('\n')}</pre>
        <textarea
          aria-label="Stack file"
          wrap="off"
          spellcheck={false}
          rows={Math.max(ROWS_MIN, lines.length + 1)}
          value={text}
          onInput={event => setEdited(event.currentTarget.value)}
        />
      </div>
      <label class="legend">
        <input type="checkbox" checked={shouldPrune} onChange={event => setShouldPrune(event.currentTarget.checked)} />
        Remove the stack's services that are not in the file
      </label>
    </Panel>
  )
}
