import type { VNode } from 'preact'
import type { NodeRow } from '../../api/dashboard/live.ts'
import type { NodeSummary } from '../model/overview.ts'
import { counted } from '../model/format.ts'
import { useDashboard, useHasRole } from './dashboard.ts'
import { Dialog, Field } from './dialog.tsx'
import { Button, Panel } from './components.tsx'
import { request } from './session.ts'

export function Availability({ node, slots }: Pick<NodeSummary, 'node' | 'slots'>): VNode | null {
  const { session, showDialog, showNotice } = useDashboard()
  if (!useHasRole('operator')) return null
  const set = async (Availability: NodeRow['availability']): Promise<void> => {
    await request(session, 'POST', `/shoal/nodes/${node.id}/availability`, { Version: node.version, Availability })
  }
  const drain = (
    <Dialog title={`Drain ${node.name}?`} action="Drain" onSubmit={async () => set('drain')}>
      <p>
        Its {counted(slots.length, 'task')} will move to other nodes. Sticky volumes are copied first, and their tasks
        run on until then. Other local volumes stay on {node.name}.
      </p>
    </Dialog>
  )
  const activate = (): void => void set('active').catch((error: Error) => showNotice(error.message, true))
  return (
    <>
      {node.availability !== 'drain' && <Button onClick={() => showDialog(drain)}>Drain…</Button>}
      {node.availability !== 'active' && <Button onClick={activate}>Activate</Button>}
    </>
  )
}

export function RemoveNode({ node }: { readonly node: NodeRow }): VNode | null {
  const { session, showDialog } = useDashboard()
  const dialog = (
    <Dialog
      title={`Remove ${node.name}?`}
      action="Remove"
      onSubmit={async () => request(session, 'DELETE', `/nodes/${node.id}`)}
    >
      <p>Its certificate is refused from now on. If the host comes back, it must leave and join again.</p>
    </Dialog>
  )
  const isShown = useHasRole('admin') && node.state === 'down' && node.manager === undefined
  return isShown ? <Button onClick={() => showDialog(dialog)}>Remove…</Button> : null
}

export function NodeLabels({ node }: { readonly node: NodeRow }): VNode {
  const { session, showDialog } = useDashboard()
  const mayEdit = useHasRole('admin')
  /** @param value undefined removes the label */
  const change = async (name: string, value: string | undefined): Promise<void> => {
    if (name === '') throw new Error('A label needs a key.')
    const { Spec, Version } = await request(session, 'GET', `/nodes/${node.id}`)
    const Labels = { ...Spec?.Labels, [name]: value }
    await request(session, 'POST', `/nodes/${node.id}/update?version=${Version?.Index ?? 0}`, { ...Spec, Labels })
  }
  const add = (
    <Dialog title={`Label ${node.name}`} action="Add" onSubmit={async field => change(field('key'), field('value'))}>
      <div class="fields">
        <Field name="key" label="Key" />
        <Field name="value" label="Value" />
      </div>
    </Dialog>
  )
  const remove = (name: string): VNode => (
    <Dialog title={`Remove the label ${name}?`} action="Remove" onSubmit={async () => change(name, undefined)}>
      <p>Tasks whose constraints need it leave {node.name}.</p>
    </Dialog>
  )
  const labels = Object.entries(node.labels)
  return (
    <Panel title="Labels" side={mayEdit && <Button onClick={() => showDialog(add)}>Add…</Button>}>
      <div class="chips">
        {labels.length === 0 && <span class="dim">None</span>}
        {labels.map(([name, value]) => (
          <span class="token">
            {name}={value}
            {mayEdit && (
              <button type="button" aria-label={`Remove the label ${name}`} onClick={() => showDialog(remove(name))}>
                ×
              </button>
            )}
          </span>
        ))}
      </div>
    </Panel>
  )
}
