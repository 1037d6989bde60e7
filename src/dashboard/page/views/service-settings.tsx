/** The panels of a service's page that show its spec. Roles below admin get neither variables nor mounts. */
import type { VNode } from 'preact'
import { useRef, useState } from 'preact/hooks'
import type { ServiceRow } from '../../../api/dashboard/live.ts'
import type { ServiceSpec } from '../../../api/engine/swarm-json.ts'
import { asWritten } from '../../../api/swarm/secret-variables.ts'
import { variablesOf, withVariable, type Variable } from '../../model/variables.ts'
import { linkTo, useDashboard, useHasRole } from '../dashboard.ts'
import { Dialog, Field } from '../dialog.tsx'
import { updateSpec } from '../service-actions.tsx'
import { request } from '../session.ts'
import { Button, Panel, Table } from '../components.tsx'

interface SpecProps {
  readonly spec: ServiceSpec
}

/** The variables, for administrators. Values are masked until requested, since others may see the screen. */
export function Variables({ service, spec }: SpecProps & { readonly service: ServiceRow }): VNode | null {
  const { showDialog } = useDashboard()
  const [areShown, setShown] = useState(false)
  if (!useHasRole('admin')) return null
  const variables = variablesOf(spec)
  const edit = (variable?: Variable): void => showDialog(<VariableDialog service={service} variable={variable} />)
  const side = (
    <>
      {variables.length > 0 && (
        <Button onClick={() => setShown(!areShown)}>{areShown ? 'Hide values' : 'Show values'}</Button>
      )}
      <Button label="Add a variable…" onClick={() => edit()}>
        Add…
      </Button>
    </>
  )
  return (
    <Panel title="Variables" side={side}>
      {variables.length === 0 ? (
        <p class="dim">None</p>
      ) : (
        <dl class="variables">
          {variables.map(variable => (
            <div>
              <dt>{variable.name}</dt>
              {variable.isSecret ? (
                <dd>
                  <a class="link" href={linkTo('secrets')}>
                    {variable.value}
                  </a>
                </dd>
              ) : (
                <dd>
                  <span>{areShown ? variable.value : '••••••••'}</span>
                  <Button label={`Edit ${variable.name}…`} onClick={() => edit(variable)}>
                    Edit…
                  </Button>
                </dd>
              )}
            </div>
          ))}
        </dl>
      )}
    </Panel>
  )
}

interface VariableDialogProps {
  readonly service: ServiceRow
  /** Undefined: a new one. */
  readonly variable: Variable | undefined
}

function VariableDialog({ service, variable }: VariableDialogProps): VNode {
  const { id, name, stack } = service
  const dashboard = useDashboard()
  // The dialog's own fields are trimmed, and a value may begin or end with a space.
  const input = useRef<HTMLTextAreaElement>(null)
  const save = async (field: (name: string) => string): Promise<void> => {
    const { Spec, Version } = await request(dashboard.session, 'GET', `/services/${id}`)
    const change = { name: variable?.name ?? field('name'), from: variable?.value, to: input.current?.value ?? '' }
    await updateSpec(dashboard, service, Version, withVariable(Spec ?? {}, change))
  }
  return (
    <Dialog title={variable ? `Edit ${variable.name}` : 'Add a variable'} action="Update" onSubmit={save}>
      {variable === undefined && <Field name="name" label="Name" />}
      <label class="field">
        <span>Value</span>
        <textarea ref={input} rows={3} spellcheck={false} autocomplete="off" defaultValue={variable?.value} />
      </label>
      <p class="dim">
        The tasks of {name} are replaced in a rolling update.
        {stack !== '' && ` The next deployment of the stack ${stack} overwrites this, so change its file too.`}
      </p>
    </Dialog>
  )
}

/** Volumes, host paths, secrets and configs, by their place in the container. */
export function Mounts({ spec }: SpecProps): VNode | null {
  const isAdmin = useHasRole('admin')
  const { Mounts: mounts, Secrets, Configs } = asWritten(spec.TaskTemplate?.ContainerSpec)
  const rows = [
    ...(mounts ?? []).map(({ Type = 'volume', Source = '', Target, ReadOnly }) => ({
      path: Target,
      kind: ReadOnly ? `${Type}, read-only` : Type,
      source: Source,
      link: undefined,
    })),
    ...(Secrets ?? []).map(({ SecretName, File }) => ({
      path: inFolder('/run/secrets', File?.Name),
      kind: 'secret',
      source: SecretName,
      link: linkTo('secrets'),
    })),
    ...(Configs ?? []).map(({ ConfigName, ConfigID, File }) => ({
      path: inFolder('', File?.Name),
      kind: 'config',
      source: ConfigName,
      link: linkTo('config', ConfigID),
    })),
  ]
  if (rows.length === 0) return null
  return (
    <Panel title="Mounts" side={!isAdmin && 'only secrets and configs'}>
      <Table isStacked label="Mounts" columns={['Path', 'Kind', 'Source']}>
        {rows.map(({ path, kind, source, link }) => (
          <tr>
            <th scope="row" class="wrap">
              <code>{path}</code>
            </th>
            <td class="dim">{kind}</td>
            <td class="wrap">
              {link === undefined ? (
                source
              ) : (
                <a class="link" href={link}>
                  {source}
                </a>
              )}
            </td>
          </tr>
        ))}
      </Table>
    </Panel>
  )
}

function inFolder(folder: string, file = ''): string {
  return file.startsWith('/') ? file : `${folder}/${file}`
}
