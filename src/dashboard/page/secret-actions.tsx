import type { VNode } from 'preact'
import { useRef } from 'preact/hooks'
import type { Secret } from '../../api/engine/swarm-json.ts'
import { STACK_LABEL } from '../../api/swarm/stack.ts'
import { encodeData, type Consumer } from '../model/secrets.ts'
import { useDashboard } from './dashboard.ts'
import { Dialog, Field } from './dialog.tsx'
import { Button, type Children } from './components.tsx'
import { request } from './session.ts'

interface ChangeProps {
  readonly onChange: () => void
}

export function CreateSecret({ onChange }: ChangeProps): VNode {
  const { session, showDialog, showNotice } = useDashboard()
  const create = async (Data: string, field: (name: string) => string): Promise<void> => {
    const Name = field('name')
    await request(session, 'POST', '/secrets/create', { Name, Data })
    showNotice(`created the secret ${Name}`)
    onChange()
  }
  const dialog = (
    <ValueDialog title="New secret" action="Create" onSubmit={create}>
      <Field name="name" label="Name" />
    </ValueDialog>
  )
  return (
    <Button isPrimary onClick={() => showDialog(dialog)}>
      New secret…
    </Button>
  )
}

interface RotateProps extends ChangeProps {
  readonly secret: Secret
  readonly consumers: readonly Consumer[]
}

/** Stores a new value, and has the managers restart its services, as `shoal secret update --restart` does. */
export function RotateSecret({ secret, consumers, onChange }: RotateProps): VNode {
  const { session, showDialog, showNotice } = useDashboard()
  const { Name = '', Labels } = secret.Spec ?? {}
  const stack = Labels?.[STACK_LABEL]
  const rotate = async (Data: string): Promise<void> => {
    const path = `/secrets/${encodeURIComponent(Name)}` as const
    const { Spec, Version } = await request(session, 'GET', path)
    const query = `version=${Version?.Index ?? 0}&rotate=1&restart=1`
    const answer = await request(session, 'POST', `${path}/update?${query}`, { ...Spec, Data }).finally(onChange)
    if (answer === undefined) throw new Error('The value is stored, but the leader is too old to restart its services.')
    const effects = answer.Services.map(each => `${each.Name} ${each.Note || 'is being updated'}`)
    const warnings = answer.Services.flatMap(each => (each.Warnings ?? []).map(warning => `${each.Name}: ${warning}`))
    showNotice([`rotated ${Name}`, ...effects, ...warnings].join('; '), warnings.length > 0)
  }
  const dialog = (
    <ValueDialog title={`Rotate ${Name}?`} action="Rotate" onSubmit={rotate}>
      {consumers.length === 0 ? (
        <p>No service uses it.</p>
      ) : (
        <p>
          It is used by {consumers.map(({ name }) => name).join(', ')}. Running services get the value in rolling
          updates. Migrations and jobs are not run again.
        </p>
      )}
      {stack !== undefined && (
        <p class="warning">
          Change the value in the files of {stack} too, or its next deployment brings the old one back.
        </p>
      )}
    </ValueDialog>
  )
  return (
    <Button label={`Rotate ${Name}…`} onClick={() => showDialog(dialog)}>
      Rotate…
    </Button>
  )
}

interface ValueDialogProps extends Children {
  readonly title: string
  readonly action: string
  /** Called with the secret's value in base64, and a function that reads the other fields by name. */
  readonly onSubmit: (data: string, field: (name: string) => string) => Promise<void>
}

/** A dialog whose last field is a secret's value. The value is not trimmed, because a key may end in a newline. */
function ValueDialog({ title, action, onSubmit, children }: ValueDialogProps): VNode {
  const input = useRef<HTMLTextAreaElement>(null)
  const submit = async (field: (name: string) => string): Promise<void> => {
    const value = input.current?.value ?? ''
    if (value === '') throw new Error('A secret needs a value.')
    await onSubmit(encodeData(value), field)
  }
  return (
    <Dialog title={title} action={action} onSubmit={submit}>
      {children}
      <label class="field">
        <span>Value</span>
        <textarea ref={input} rows={3} autocomplete="off" autocapitalize="off" spellcheck={false} />
      </label>
      <p class="dim">The value cannot be read back.</p>
    </Dialog>
  )
}
