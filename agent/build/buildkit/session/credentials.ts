import { AUTH_RPC } from '../../../../src/api/generated/buildkit/methods.ts'
import { registryAuth } from '../../base-image.ts'
import { unlessMissing, type BuildClient } from './client-session.ts'

/** Clients know Docker Hub by the name of its server. */
const HUB_SERVER = 'registry-1.docker.io'

/** The client's credentials for a registry, encoded as in X-Registry-Auth; undefined when it has none. */
export async function credentialsFor(
  client: BuildClient,
  registry: string,
  signal: AbortSignal,
): Promise<string | undefined> {
  const host = registry === 'docker.io' ? HUB_SERVER : registry
  const found = await unlessMissing(client.unary(AUTH_RPC.credentials, { host }, { signal }))
  if (found === undefined || found.secret === '') return registryAuth(registry, client.posted?.registryAuth ?? {})
  const { username, secret } = found
  const auth = username === '' ? { identitytoken: secret } : { username, password: secret }
  return Buffer.from(JSON.stringify({ ...auth, serveraddress: registry })).toString('base64url')
}
