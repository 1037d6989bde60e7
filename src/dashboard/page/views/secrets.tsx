import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import type { Config, Secret } from '../../../api/engine/swarm-json.ts'
import { useRoutes } from '../../../features/ingress/page/routes.tsx'
import { consumersOf, decodeData, isManaged, otherUsesOf, type Consumer } from '../../model/secrets.ts'
import { counted } from '../../model/format.ts'
import { linkTo, useDashboard, useGet, useHasRole } from '../dashboard.ts'
import { RemoveButton } from '../dialog.tsx'
import { request } from '../session.ts'
import { Heading, Missing, Panel, Table, FetchError, When } from '../components.tsx'
import { CreateSecret, RotateSecret } from '../secret-actions.tsx'

/** Lists secrets and configs with the services that mount them. */
export function SecretsView(): VNode {
  const { session, state } = useDashboard()
  const { routes, error: routesError } = useRoutes()
  const isAdmin = useHasRole('admin')
  const [changes, setChanges] = useState(0)
  const onChange = (): void => setChanges(count => count + 1)
  const lastEvent = state.events.findLast(({ kind }) => kind === 'secret' || kind === 'config' || kind === 'service')
  const trigger = `${changes} ${lastEvent?.atMs}`
  const secrets = useGet('/secrets', trigger)
  const configs = useGet('/configs', trigger)
  const services = useGet('/services', trigger)
  const error = secrets.error ?? configs.error ?? services.error ?? routesError
  const heading = (text?: string): VNode => (
    <Heading title="Secrets and configs" text={text}>
      {isAdmin && <CreateSecret onChange={onChange} />}
    </Heading>
  )
  const { value: all } = services
  if (secrets.value === undefined || configs.value === undefined || all === undefined || routes === undefined)
    return (
      <>
        {heading(error === undefined ? 'Loading…' : undefined)}
        <FetchError what="Secrets and configs" error={error} />
      </>
    )
  return (
    <>
      {heading(`${counted(secrets.value.length, 'secret')}, ${counted(configs.value.length, 'config')}`)}
      <List title="Secrets" columns={['Secret', 'Used by', 'Changed', ...(isAdmin ? ['Actions'] : [])]}>
        {managedLast(byName(secrets.value)).map(secret => {
          const consumers = consumersOf('secret', secret, all)
          const { Name, Driver } = secret.Spec ?? {}
          const otherUses = otherUsesOf(secret, routes, all)
          const isUnused = consumers.length + otherUses.length === 0 && !isManaged(secret)
          const source = isManaged(secret) ? 'Shoal' : Driver?.Name
          return (
            <tr key={Name}>
              <th scope="row">{Name}</th>
              <Usage
                consumers={consumers}
                otherUses={otherUses.length === 0 && isManaged(secret) ? ['Shoal'] : otherUses}
                changedAt={secret.UpdatedAt}
              />
              {isAdmin && (
                <td>
                  {source ? (
                    <span class="dim">from {source}</span>
                  ) : (
                    <RotateSecret {...{ secret, consumers, onChange }} />
                  )}{' '}
                  {isUnused && (
                    <RemoveButton
                      verb="Remove"
                      what={`the secret ${Name}`}
                      onSubmit={async () =>
                        request(session, 'DELETE', `/secrets/${encodeURIComponent(Name ?? '')}`).then(onChange)
                      }
                    >
                      Its value is lost, with all earlier versions. Backups that were made with it need that value.
                    </RemoveButton>
                  )}
                </td>
              )}
            </tr>
          )
        })}
      </List>
      <List title="Configs" columns={['Config', 'Used by', 'Changed']}>
        {byName(configs.value).map(config => (
          <tr key={config.ID}>
            <th scope="row">
              <a class="link" href={linkTo('config', config.ID)}>
                {config.Spec?.Name}
              </a>
            </th>
            <Usage consumers={consumersOf('config', config, all)} changedAt={config.UpdatedAt} />
          </tr>
        ))}
      </List>
    </>
  )
}

function byName<T extends Secret | Config>(all: readonly T[]): readonly T[] {
  return all.toSorted((one, other) => (one.Spec?.Name ?? '').localeCompare(other.Spec?.Name ?? ''))
}

function managedLast(secrets: readonly Secret[]): readonly Secret[] {
  return secrets.toSorted((one, other) => Number(isManaged(one)) - Number(isManaged(other)))
}

interface ListProps {
  readonly title: string
  readonly columns: readonly string[]
  readonly children: readonly VNode[]
}

function List({ title, columns, children }: ListProps): VNode {
  return (
    <Panel title={title}>
      {children.length === 0 ? (
        <p class="dim">None</p>
      ) : (
        <Table isStacked label={title} columns={columns}>
          {children}
        </Table>
      )}
    </Panel>
  )
}

interface UsageProps {
  readonly consumers: readonly Consumer[]
  readonly otherUses?: readonly string[]
  readonly changedAt: string | undefined
}

function Usage({ consumers, otherUses = [], changedAt }: UsageProps): VNode {
  return (
    <>
      <td>
        {consumers.map(({ name, isOutdated }) => (
          <div>
            <a href={linkTo('service', name)}>{name}</a>{' '}
            {isOutdated && (
              <span class="tag warning" title="Restart the service to give it the new value">
                old value
              </span>
            )}
          </div>
        ))}
        {otherUses.map(use => (
          <div>{use}</div>
        ))}
        {consumers.length + otherUses.length === 0 && <span class="dim">no service</span>}
      </td>
      <td class="dim">{changedAt && <When time={changedAt} />}</td>
    </>
  )
}

/** The content of a config. @param name its id */
export function ConfigView({ name }: { readonly name: string }): VNode {
  const isAdmin = useHasRole('admin')
  const { value, error } = useGet(`/configs/${encodeURIComponent(name)}`)
  if (error !== undefined) return <Missing what={`config ${name}`} />
  if (value === undefined) return <Heading title="Config" />
  return (
    <>
      <Heading title={value.Spec?.Name} text="A config" />
      <Panel title="Content">
        {isAdmin ? (
          <pre class="text">{decodeData(value.Spec?.Data ?? '')}</pre>
        ) : (
          <p class="dim">Configs may hold passwords, so only administrators see them.</p>
        )}
      </Panel>
    </>
  )
}
