import { ShoalError } from '../../base/errors.ts'
import { configFolder } from '../../client/config-folder.ts'
import { ContextStore } from '../../client/context-store.ts'
import type { Endpoint } from '../../client/endpoint.ts'
import { resolveEndpoint, type ConnectionSettings } from '../../client/resolve-endpoint.ts'

/** Key in the metadata of the contexts that "shoal machine add" writes for clusters. */
const CLUSTER_KEY = 'ShoalCluster'

/**
 * The manager that a command for pushed images talks to.
 * @param to a context, or an address as for --host; undefined: the only context of a cluster
 * @throws ShoalError `no-target-cluster` (invalid-argument), `no-such-context`, `bad-host`
 */
export async function chooseTarget(to: string | undefined, settings: ConnectionSettings): Promise<Endpoint> {
  const { environment, connection = {} } = settings
  const { host: _host, context: _context, ...tls } = connection
  if (to?.includes('://') === true) return resolveEndpoint({ environment, connection: { ...tls, host: to } })
  if (to?.includes('@') === true) return resolveEndpoint({ environment, connection: { host: `ssh://${to}` } })
  const context = to ?? onlyCluster(new ContextStore(configFolder(environment)))
  // The default context is the daemon that --host and the environment select.
  const host = connection.host
  if (context === 'default' && host !== undefined) return resolveEndpoint({ environment, connection: { ...tls, host } })
  return resolveEndpoint({ environment, connection: { ...tls, context } })
}

function onlyCluster(store: ContextStore): string {
  const names = store
    .list()
    .filter(({ Metadata }) => CLUSTER_KEY in Object(Metadata))
    .map(({ Name }) => Name)
  if (names.length === 1) return names.join('')
  throw new ShoalError(
    'invalid-argument',
    'no-target-cluster',
    names.length === 0
      ? 'no context belongs to a cluster; name a manager with --to CONTEXT or --to ssh://USER@HOST, or with ' +
          '"--to default" on a manager itself'
      : `several contexts belong to clusters: ${names.join(', ')}; choose one with --to`,
  )
}
