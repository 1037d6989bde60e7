/** The panels of a service's page that show its spec. Roles below admin get neither variables nor mounts. */
import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import type { ServiceSpec } from '../../../api/engine/swarm-json.ts'
import { asWritten } from '../../../api/swarm/secret-variables.ts'
import { linkTo, useHasRole } from '../dashboard.ts'
import { Button, Panel, Table } from '../components.tsx'

interface SpecProps {
  readonly spec: ServiceSpec
}

/** The environment variables. Values are masked until requested, since others may see the screen. */
export function Variables({ spec }: SpecProps): VNode {
  const [areShown, setShown] = useState(false)
  const isAdmin = useHasRole('admin')
  const variables = (asWritten(spec.TaskTemplate?.ContainerSpec).Env ?? []).map(entry => entry.split('='))
  const toggle = <Button onClick={() => setShown(!areShown)}>{areShown ? 'Hide values' : 'Show values'}</Button>
  return (
    <Panel title="Variables" side={variables.length > 0 && toggle}>
      {variables.length === 0 ? (
        <p class="dim">{isAdmin ? 'None' : 'They may hold passwords, so only administrators see them.'}</p>
      ) : (
        <dl class="variables">
          {variables.map(([name, ...value]) => (
            <div>
              <dt>{name}</dt>
              <dd>{areShown ? value.join('=') : '••••••••'}</dd>
            </div>
          ))}
        </dl>
      )}
    </Panel>
  )
}

/** Volumes, host paths, secrets and configs, by their place in the container. */
export function Mounts({ spec }: SpecProps): VNode {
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
  return (
    <Panel title="Mounts">
      {rows.length > 0 && (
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
      )}
      {isAdmin ? (
        rows.length === 0 && <p class="dim">None</p>
      ) : (
        <p class="dim">Only administrators see volumes and host paths.</p>
      )}
    </Panel>
  )
}

function inFolder(folder: string, file = ''): string {
  return file.startsWith('/') ? file : `${folder}/${file}`
}
