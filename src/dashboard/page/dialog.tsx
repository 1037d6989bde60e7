import type { VNode } from 'preact'
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { useDashboard } from './dashboard.ts'
import { Button, type Children } from './components.tsx'

interface DialogProps extends Children {
  readonly title: string
  /** Text of the button that submits. */
  readonly action: string
  /** `field` reads an input by name. If the returned promise rejects, the dialog stays open and shows the error. */
  readonly onSubmit: (field: (name: string) => string) => Promise<unknown>
}

/** A modal form. The browser keeps the focus inside, closes it on Escape, and then gives the focus back. */
export function Dialog({ title, action, onSubmit, children }: DialogProps): VNode {
  const { showDialog } = useDashboard()
  const dialog = useRef<HTMLDialogElement>(null)
  const [error, setError] = useState('')
  const isBusy = useRef(false)
  useLayoutEffect(() => dialog.current?.showModal(), [])
  const submit = async (form: HTMLFormElement): Promise<void> => {
    if (isBusy.current) return
    isBusy.current = true
    addEventListener('beforeunload', askBeforeLeaving)
    try {
      await onSubmit(name => (form.elements.namedItem(name) as HTMLInputElement).value.trim())
      dialog.current?.close()
    } catch (cause) {
      setError((cause as Error).message)
    } finally {
      isBusy.current = false
      removeEventListener('beforeunload', askBeforeLeaving)
    }
  }
  return (
    <dialog ref={dialog} aria-labelledby="dialog-title" onClose={() => showDialog(undefined)}>
      <form
        onSubmit={event => {
          event.preventDefault()
          void submit(event.currentTarget)
        }}
      >
        <h2 id="dialog-title">{title}</h2>
        {children}
        {error !== '' && (
          <p class="failure" role="alert">
            {error}
          </p>
        )}
        <div class="actions">
          <Button onClick={() => dialog.current?.close()}>Cancel</Button>
          <button class="button primary">{action}</button>
        </div>
      </form>
    </dialog>
  )
}

interface RemoveProps extends Children {
  readonly verb: 'Remove' | 'Revoke'
  /** Such as `the secret api-key`. */
  readonly what: string
  readonly onSubmit: () => Promise<unknown>
}

/** A button that asks before it removes something. Its children say what follows. */
export function RemoveButton({ verb, what, onSubmit, children }: RemoveProps): VNode {
  const { showDialog } = useDashboard()
  const dialog = (
    <Dialog title={`${verb} ${what}?`} action={verb} onSubmit={onSubmit}>
      <p>{children}</p>
    </Dialog>
  )
  return (
    <Button label={`${verb} ${what}…`} onClick={() => showDialog(dialog)}>
      {verb}…
    </Button>
  )
}

export function Field({
  name,
  label,
  value = '',
  hint,
}: Readonly<Record<'name' | 'label', string>> & { readonly value?: string; readonly hint?: string }): VNode {
  return (
    <label class="field">
      <span>{label}</span>
      <input name={name} defaultValue={value} placeholder={hint} autocomplete="off" spellcheck={false} />
    </label>
  )
}

/** Some actions are several requests, and a reload would leave them half done. */
function askBeforeLeaving(event: BeforeUnloadEvent): void {
  event.preventDefault()
}
