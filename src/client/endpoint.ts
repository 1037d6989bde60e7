import { ShoalError } from '../base/errors.ts'

/** PEM texts for a TLS connection. */
export interface TlsMaterial {
  readonly ca?: Buffer
  readonly cert?: Buffer
  readonly key?: Buffer
  /** False: skip the verification of the daemon's certificate. */
  readonly rejectUnauthorized?: boolean
}

export interface TcpEndpoint {
  readonly kind: 'tcp'
  readonly host: string
  readonly port: number
  readonly tls?: TlsMaterial
  /**
   * The bearer token for a manager's HTTPS gate. Empty for the request that exchanges a CI job's OIDC token for one.
   */
  readonly token?: string
}

/** Where the Engine API listens. */
export type Endpoint =
  | { readonly kind: 'unix'; readonly path: string }
  /** A named pipe of Windows: `\\.\pipe\NAME`. */
  | { readonly kind: 'npipe'; readonly path: string }
  | TcpEndpoint
  /**
   * A daemon reached over SSH. `path` is its socket on the remote host; without it, the CLI on that host uses its
   * default.
   */
  | {
      readonly kind: 'ssh'
      readonly host: string
      readonly user?: string
      readonly port?: number
      readonly keyFile?: string
      readonly path?: string
      /** Without `path`, use Shoal's socket even if the host's docker CLI defaults to a dockerd. */
      readonly isShoal?: boolean
      /** All arguments of ssh, instead of those that the other fields give. */
      readonly sshArguments?: readonly string[]
      /** Another manager of the same cluster, for when this one does not answer. */
      readonly fallback?: Endpoint | undefined
    }

export type SshEndpoint = Extract<Endpoint, { readonly kind: 'ssh' }>

export const DEFAULT_HOST = 'unix:///run/shoal.sock'
const PORT = 2375
const TLS_PORT = 2376
/** `[::1]` or `host`, then the port and a path, which only some schemes accept. */
const ADDRESS = /^(?:\[([0-9a-f:.]+(?:%[^\]]+)?)\]|([^\s:/@[\]]+))?(?::(\d{1,5}))?(\/.*)?$/i
const PIPE = /^[\\/]*[^\\/]+[\\/]pipe[\\/]./i

/**
 * Parses a daemon's address from -H, DOCKER_HOST or a context.
 * @param tls given when TLS is requested
 * @throws ShoalError `bad-host`
 */
export function parseHost(text: string, tls?: TlsMaterial): Endpoint {
  const [, scheme = 'tcp', rest = ''] = /^(?:([a-z]+):\/\/)?(.*)$/i.exec(text.trim()) ?? []
  switch (scheme.toLowerCase()) {
    case 'unix':
      if (rest.startsWith('/')) return { kind: 'unix', path: rest }
      throw badHost(text, 'the path of a socket begins with /, as in unix:///run/shoal.sock')
    case 'npipe':
      if (PIPE.test(rest)) return { kind: 'npipe', path: rest.replaceAll('/', '\\').replace(/^\\*/, '\\\\') }
      throw badHost(text, 'a named pipe is written npipe:////./pipe/NAME')
    case 'ssh':
      return parseSsh(text, rest)
    case 'tcp':
    case 'http':
    case 'https':
      return parseTcp(text, rest, scheme === 'https' ? (tls ?? {}) : tls)
    default:
      throw badHost(text, 'use unix:///PATH, tcp://HOST:PORT or ssh://USER@HOST')
  }
}

function parseTcp(text: string, rest: string, tls: TlsMaterial | undefined): Endpoint {
  const [, address, name, port, path = ''] = ADDRESS.exec(rest) ?? []
  if ((address ?? name ?? port) === undefined || path.length > 1)
    throw badHost(text, 'use unix:///PATH, tcp://HOST:PORT or ssh://USER@HOST')
  return {
    kind: 'tcp',
    host: address ?? name ?? 'localhost',
    port: Number(port ?? (tls === undefined ? PORT : TLS_PORT)),
    ...(tls === undefined ? {} : { tls }),
  }
}

function parseSsh(text: string, rest: string): Endpoint {
  const at = rest.lastIndexOf('@')
  const user = at < 0 ? undefined : rest.slice(0, at)
  if (user?.includes(':') === true)
    throw badHost(text, 'a password does not belong there: ssh asks for it, or use a key')
  const [, address, name, port, path] = ADDRESS.exec(rest.slice(at + 1)) ?? []
  const host = address ?? name
  // ssh would parse a host or user that begins with "-" as an option.
  if (host === undefined || host.startsWith('-') || user?.startsWith('-') === true || user === '')
    throw badHost(text, 'use ssh://USER@HOST, with :PORT where it is not 22')
  return {
    kind: 'ssh',
    host,
    ...(user === undefined ? {} : { user }),
    ...(port === undefined ? {} : { port: Number(port) }),
    ...(path === undefined || path === '/' ? {} : { path }),
  }
}

export function describeEndpoint(endpoint: Endpoint): string {
  if (endpoint.kind === 'unix') return `unix://${endpoint.path}`
  if (endpoint.kind === 'npipe') return `npipe://${endpoint.path.replaceAll('\\', '/')}`
  const host = endpoint.host.includes(':') ? `[${endpoint.host}]` : endpoint.host
  if (endpoint.kind === 'tcp' && endpoint.token !== undefined) return new URL(`https://${host}:${endpoint.port}`).origin
  if (endpoint.kind === 'tcp') return `tcp://${host}:${endpoint.port}`
  const { user, port, path = '' } = endpoint
  return `ssh://${user === undefined ? '' : `${user}@`}${host}${port === undefined ? '' : `:${port}`}${path}`
}

function badHost(text: string, what: string): ShoalError {
  return new ShoalError('invalid-argument', 'bad-host', `invalid host ${text}: ${what}`)
}
