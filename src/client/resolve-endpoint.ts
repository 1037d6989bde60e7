import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { messageOf, ShoalError } from '../base/errors.ts'
import { configFolder, readClientConfig } from './config-folder.ts'
import { ContextStore, DEFAULT_CONTEXT } from './context-store.ts'
import { variable, type Environment } from './environment.ts'
import {
  DEFAULT_HOST,
  describeEndpoint,
  parseHost,
  type Endpoint,
  type SshEndpoint,
  type TlsMaterial,
} from './endpoint.ts'

const TOKEN_VARIABLES = ['SHOAL_TOKEN', 'SHOAL_ID_TOKEN', 'ACTIONS_ID_TOKEN_REQUEST_URL']

/** Options that select the daemon, named after the docker CLI's flags. */
export interface ConnectionOptions {
  readonly config?: string
  readonly context?: string
  readonly host?: string
  readonly tls?: boolean
  readonly tlscacert?: string
  readonly tlscert?: string
  readonly tlskey?: string
  readonly tlsverify?: boolean
}

export interface ConnectionSettings {
  readonly environment: Environment
  readonly connection?: ConnectionOptions
}

/**
 * The current context's name, chosen as the docker CLI does: -c, else `default` if -H, SHOAL_HOST or DOCKER_HOST is
 * set, else DOCKER_CONTEXT, else the one set by `context use` in config.json, else `default`.
 * @throws ShoalError `bad-usage`, `bad-cli-config`
 */
export function currentContext({ environment, connection = {} }: ConnectionSettings): string {
  if (connection.context !== undefined && connection.host !== undefined)
    throw new ShoalError('invalid-argument', 'bad-usage', 'use either --host or --context, not both')
  if (connection.context !== undefined) return connection.context
  if (connection.host !== undefined || hostVariable(environment) !== undefined) return DEFAULT_CONTEXT
  return (
    variable(environment, 'DOCKER_CONTEXT') ??
    readClientConfig(configFolder(environment)).currentContext ??
    DEFAULT_CONTEXT
  )
}

/** The environment variable that sets a host. It takes precedence over stored contexts. */
export function hostVariable(environment: Environment): 'SHOAL_HOST' | 'DOCKER_HOST' | undefined {
  return (['SHOAL_HOST', 'DOCKER_HOST'] as const).find(name => variable(environment, name) !== undefined)
}

/** The default context's address: from -H, else from the environment, else the default socket. */
export function defaultHost({ environment, connection = {} }: ConnectionSettings): string {
  return connection.host ?? variable(environment, hostVariable(environment) ?? '') ?? DEFAULT_HOST
}

/** @throws ShoalError `bad-host`, `no-such-context`, `bad-certificate-file`, `bad-token` */
export async function resolveEndpoint(settings: ConnectionSettings): Promise<Endpoint> {
  const name = currentContext(settings)
  const { environment, connection = {} } = settings
  const withToken = async (address: string, endpoint: Endpoint): Promise<Endpoint> => {
    if (!TOKEN_VARIABLES.some(each => environment[each] !== undefined)) return endpoint
    const isChosenByFlag = (connection.host ?? connection.context) !== undefined
    const ca = connection.tlscacert === undefined ? undefined : readPem(connection.tlscacert, '', true)
    return (await import('./token-login.ts')).logIn(environment, { address, endpoint, isChosenByFlag, ca })
  }
  if (name === DEFAULT_CONTEXT)
    return withToken(defaultHost(settings), parseHost(defaultHost(settings), tlsOf(settings)))
  const store = new ContextStore(configFolder(settings.environment))
  const { Endpoints, Metadata } = await store.get(name)
  const { Host = '', SkipTLSVerify = false } = Endpoints['docker'] ?? {}
  if (Host === '')
    throw new ShoalError(
      'invalid-argument',
      'bad-host',
      `context "${name}" says no host; give it one: context update ${name} --docker host=tcp://HOST:PORT`,
    )
  const { 'ca.pem': ca, 'cert.pem': cert, 'key.pem': key } = await store.tlsOf(name)
  const hasTls = (ca ?? cert ?? key) !== undefined || SkipTLSVerify
  const endpoint = parseHost(Host, hasTls ? material(ca, cert, key, !SkipTLSVerify) : undefined)
  // A context created by `shoal machine` must reach Shoal's socket, even if Docker was installed on its host later.
  const isShoal = (Metadata['ShoalMachine'] ?? Metadata['ShoalCluster']) !== undefined
  return withToken(Host, isShoal && endpoint.kind === 'ssh' ? withMachines(store, name, endpoint) : endpoint)
}

/** Adds what `shoal machine` knows: the key file of each login, and the cluster's other managers as fallbacks. */
function withMachines(store: ContextStore, context: string, first: SshEndpoint): SshEndpoint {
  const machines = store.list().flatMap(({ Name, Metadata, Endpoints }) => {
    const machine = Metadata['ShoalMachine'] as
      | Readonly<Partial<Record<'Cluster' | 'Role' | 'KeyFile', string>>>
      | undefined
    if (machine === undefined || (Name !== context && machine.Cluster !== context)) return []
    const endpoint = parseHost(Endpoints['docker']?.Host ?? '')
    const key = machine.KeyFile === undefined ? {} : { keyFile: machine.KeyFile }
    const isFirst = describeEndpoint(endpoint) === describeEndpoint(first)
    return { endpoint, key, isFirst, isManager: machine.Role === 'manager' }
  })
  const fallbacks = machines
    .filter(({ isFirst, isManager }) => isManager && !isFirst)
    .reduceRight((chain, { endpoint, key }) => ({ fallback: { ...endpoint, ...key, isShoal: true, ...chain } }), {})
  return { ...first, ...machines.find(({ isFirst }) => isFirst)?.key, isShoal: true, ...fallbacks }
}

/** TLS files from flags and variables; undefined without TLS. */
function tlsOf({ environment, connection = {} }: ConnectionSettings): TlsMaterial | undefined {
  const verifiesServer = connection.tlsverify ?? variable(environment, 'DOCKER_TLS_VERIFY') !== undefined
  const isRequestedByFlag = connection.tls === true || connection.tlsverify !== undefined
  if (!isRequestedByFlag && !verifiesServer && variable(environment, 'DOCKER_TLS') === undefined) return undefined
  const folder = variable(environment, 'DOCKER_CERT_PATH') ?? configFolder(environment)
  return material(
    verifiesServer || connection.tlscacert !== undefined
      ? readPem(connection.tlscacert, join(folder, 'ca.pem'), verifiesServer)
      : undefined,
    readPem(connection.tlscert, join(folder, 'cert.pem'), false),
    readPem(connection.tlskey, join(folder, 'key.pem'), false),
    verifiesServer,
  )
}

function material(
  ca: Buffer | undefined,
  cert: Buffer | undefined,
  key: Buffer | undefined,
  verifiesServer: boolean,
): TlsMaterial {
  return {
    ...(ca === undefined ? {} : { ca }),
    ...(cert === undefined ? {} : { cert }),
    ...(key === undefined ? {} : { key }),
    ...(verifiesServer ? {} : { rejectUnauthorized: false }),
  }
}

/** A file named by a flag must exist; a file in the default location only if it is needed. */
function readPem(named: string | undefined, defaultPath: string, isNeeded: boolean): Buffer | undefined {
  const path = named ?? defaultPath
  try {
    return readFileSync(path)
  } catch (cause) {
    if (named === undefined && !isNeeded && (cause as NodeJS.ErrnoException).code === 'ENOENT') return undefined
    throw new ShoalError(
      'invalid-argument',
      'bad-certificate-file',
      `cannot read ${path} for TLS: ${messageOf(cause)}; name it with --tlscacert, --tlscert and --tlskey, or its ` +
        'folder with DOCKER_CERT_PATH',
      { cause },
    )
  }
}
