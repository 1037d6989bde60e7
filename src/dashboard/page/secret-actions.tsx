import type { VNode } from 'preact'
import { useRef } from 'preact/hooks'
import type { Session } from '../../api/dashboard/access.ts'
import type { Secret } from '../../api/engine/swarm-json.ts'
import { STACK_LABEL } from '../../api/swarm/stack.ts'
import { encodeData, withSecretVersion, wouldRunAgain, type Consumer } from '../model/secrets.ts'
import { counted } from '../model/format.ts'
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

/** Stores a new value, and updates the services, which would otherwise keep the version that they have. */
export function RotateSecret({ secret, consumers, onChange }: RotateProps): VNode {
  const { session, overview, showDialog, showNotice } = useDashboard()
  const { Name = '', Labels } = secret.Spec ?? {}
  const stack = Labels?.[STACK_LABEL]
  const updated = consumers.filter(({ id }) => !wouldRunAgain(overview.services.get(id)))
  const rotate = async (Data: string): Promise<void> => {
    await rotateSecret(session, { name: Name, Data, consumers: updated }).finally(onChange)
    showNotice(
      `rotated ${Name}${updated.length > 0 ? `, and began to update ${counted(updated.length, 'service')}` : ''}`,
    )
  }
  const effectOn = (consumer: Consumer): string =>
    updated.includes(consumer)
      ? `replaces ${counted(overview.services.get(consumer.id)?.running ?? 0, 'task')} in a rolling update`
      : 'is not run again, and gets the value with its next deployment'
  const dialog = (
    <ValueDialog title={`Rotate ${Name}?`} action="Rotate" onSubmit={rotate}>
      {consumers.length === 0 ? (
        <p>No service mounts it.</p>
      ) : (
        <ul class="plain-list">
          {consumers.map(consumer => (
            <li>
              {consumer.name}: {effectOn(consumer)}
            </li>
          ))}
        </ul>
      )}
      {stack !== undefined && (
        <p class="warning">
          Change the value in the files of {stack} too, or its next deployment brings the old one back. So does a
          rollback.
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

interface Rotation {
  readonly name: string
  readonly Data: string
  readonly consumers: readonly Consumer[]
}

/** Can be repeated after a failure: the same value makes no new version, and updates no service twice. */
async function rotateSecret(session: Session, { name, Data, consumers }: Rotation): Promise<void> {
  const path = `/secrets/${encodeURIComponent(name)}` as const
  const { Spec, Version } = await request(session, 'GET', path)
  await request(session, 'POST', `${path}/update?version=${Version?.Index ?? 0}`, { ...Spec, Data })
  const rotated = await request(session, 'GET', path)
  for (const consumer of consumers)
    await updateConsumer(session, consumer, rotated).catch((cause: Error) => {
      throw new Error(`The value is stored, but ${consumer.name} was not updated: ${cause.message}`, { cause })
    })
}

async function updateConsumer(session: Session, { id }: Consumer, secret: Secret): Promise<void> {
  const { Spec, Version } = await request(session, 'GET', `/services/${id}`)
  const wanted = withSecretVersion(Spec ?? {}, secret)
  if (JSON.stringify(wanted) === JSON.stringify(Spec)) return
  await request(session, 'POST', `/services/${id}/update?version=${Version?.Index ?? 0}`, wanted)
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
