import type { Proxies } from '../../../src/system/proxy-rules.ts'

/** Registry settings. Read for each pull or push, so that a reload of the daemon's configuration applies at once. */
export interface RegistryConfig {
  /** Mirror URLs for Docker Hub. */
  readonly mirrors: readonly string[]
  /**
   * "host", "host:port" or a CIDR. These may use plain HTTP, and their certificates are not verified. Always includes
   * loopback.
   */
  readonly insecure: readonly string[]
  /** Limit on concurrent layer downloads for one image, and on uploads. */
  readonly downloadsMax: number
  readonly uploadsMax: number
  /** Limit on attempts for one layer. */
  readonly attemptsMax: number
  /** Folders with HOST[:PORT]/{*.crt,*.cert,*.key}. The first one with files for a host applies. */
  readonly certificateFolders: readonly string[]
  readonly proxies?: Proxies
}

export const DEFAULT_REGISTRY_CONFIG: RegistryConfig = {
  mirrors: [],
  insecure: [],
  downloadsMax: 3,
  uploadsMax: 5,
  attemptsMax: 5,
  certificateFolders: ['/etc/shoal/certs.d', '/etc/docker/certs.d'],
}

/** Credentials from X-Registry-Auth or the body of /auth. */
export interface RegistryCredentials {
  readonly username?: string
  readonly password?: string
  /** Identity token of an earlier login, exchanged for access tokens instead of a password. */
  readonly identitytoken?: string
  /** An access token, sent unchanged. */
  readonly registrytoken?: string
  readonly serveraddress?: string
}

/**
 * Decodes the header X-Registry-Auth: JSON in base64 (URL or plain alphabet). As in dockerd, an invalid header counts
 * as no credentials.
 */
export function decodeRegistryAuth(header: string | undefined): RegistryCredentials {
  if (header === undefined || header === '') return {}
  try {
    const value: unknown = JSON.parse(Buffer.from(header, 'base64url').toString())
    return typeof value === 'object' && value !== null ? credentialsOf(value as Readonly<Record<string, unknown>>) : {}
  } catch {
    return {}
  }
}

/** Decodes "auth", which is base64 of "user:password" as in the docker CLI's configuration file. */
function credentialsOf(value: Readonly<Record<string, unknown>>): RegistryCredentials {
  const text = (key: string): string | undefined =>
    typeof value[key] === 'string' && value[key] !== '' ? value[key] : undefined
  const pair = Buffer.from(text('auth') ?? '', 'base64').toString()
  const colon = pair.indexOf(':')
  return {
    username: text('username') ?? (colon > 0 ? pair.slice(0, colon) : undefined),
    password: text('password') ?? (colon > 0 ? pair.slice(colon + 1) : undefined),
    identitytoken: text('identitytoken'),
    registrytoken: text('registrytoken'),
    serveraddress: text('serveraddress'),
  }
}
