import type { VNode } from 'preact'
import type { Config, Service } from '../../../api/engine/swarm-json.ts'
import { linkTo, useDashboard, useGet, useMay } from '../dashboard.ts'
import { Facts, Heading, Panel } from '../parts.tsx'
import { StackEditor } from './stack-editor.tsx'

/** What does the cluster run, as files? @param name `stack/NAME`, `config/ID`, `secret/ID` or `new` */
export function FilesView({ name }: { readonly name: string }): VNode {
  const { overview, state } = useDashboard()
  const isAdmin = useMay('admin')
  const changes = state.events.findLast(({ kind }) => kind === 'secret' || kind === 'config')
  const { value: configs = [] } = useGet<Config[]>('/configs', changes)
  const { value: secrets = [] } = useGet<Config[]>('/secrets', changes)
  const stacks = [...new Set([...overview.services.values()].map(({ service }) => service.stack))]
    .filter(Boolean)
    .sort()
  const current = name || (stacks[0] === undefined ? 'new' : `stack/${stacks[0]}`)
  const [kind = '', key = ''] = current.split('/')
  const entries = (of: string, blobs: readonly Config[]): readonly (readonly [string, string])[] =>
    blobs
      .map(({ ID = '', Spec }) => [`${of}/${ID}`, Spec?.Name ?? ID] as const)
      .sort(([, one], [, other]) => one.localeCompare(other))
  const groups = {
    Stacks: [
      ...stacks.map(stack => [`stack/${stack}`, `${stack}.yaml`] as const),
      ...(isAdmin ? [['new', '+ New stack'] as const] : []),
    ],
    Configs: entries('config', configs),
    Secrets: entries('secret', secrets),
  }
  const blob = [...configs, ...secrets].find(({ ID }) => ID === key)
  return (
    <>
      <Heading title="Files" text="What the cluster runs, as files that you can keep in git" />
      <div class="files">
        <nav aria-label="Files">
          {Object.entries(groups).map(([title, links]) => (
            <>
              <h2>{title}</h2>
              {links.length === 0 && <small>None</small>}
              {links.map(([to, text]) => (
                <a href={linkTo('files', to)} aria-current={to === current ? 'page' : undefined}>
                  {text}
                </a>
              ))}
            </>
          ))}
        </nav>
        {!isAdmin ? (
          <Panel title="Contents are hidden">
            <p class="dim">
              Stack files and configs may hold passwords, so only administrators see them, on a manager.
            </p>
          </Panel>
        ) : kind === 'stack' || kind === 'new' ? (
          <StackEditor key={current} stack={key} />
        ) : (
          blob && <BlobPanel blob={blob} isSecret={kind === 'secret'} />
        )}
      </div>
    </>
  )
}

function BlobPanel({
  blob: { ID, Spec, CreatedAt = '' },
  isSecret,
}: {
  readonly blob: Config
  readonly isSecret: boolean
}): VNode {
  const { value: services } = useGet<Service[]>('/services')
  const users = services?.flatMap(({ Spec: service }) => {
    const { Secrets, Configs } = service?.TaskTemplate?.ContainerSpec ?? {}
    const names = isSecret ? Secrets?.map(({ SecretName }) => SecretName) : Configs?.map(({ ConfigName }) => ConfigName)
    return names?.includes(Spec?.Name) === true ? [service?.Name ?? ''] : []
  })
  const links = users?.map(user => (
    <a class="link" href={linkTo('service', user)}>
      {user}{' '}
    </a>
  ))
  const bytes = Uint8Array.from(atob(Spec?.Data ?? ''), character => character.charCodeAt(0))
  return (
    <Panel title={Spec?.Name ?? ID ?? ''} side={isSecret ? 'secret: its value cannot be read' : 'config'}>
      <Facts
        facts={{ 'Used by': links?.length === 0 ? 'no service' : links, Created: new Date(CreatedAt).toLocaleString() }}
      />
      {!isSecret && <pre class="text">{new TextDecoder().decode(bytes)}</pre>}
    </Panel>
  )
}
