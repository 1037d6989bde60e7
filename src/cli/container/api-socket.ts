import { packTar } from '../../system/tar.ts'
import type { CliContext } from '../cli-context.ts'
import { badUsage } from '../command/parse.ts'
import { resolveEndpoint } from '../../client/resolve-endpoint.ts'
import { credentialStore } from '../registry/pull-image.ts'
import type { CreateBody } from './create-body.ts'
import type { ContainerPath } from './container-path.ts'

/** Default paths of the API socket and of registry credentials in a container. */
const SOCKET = '/var/run/docker.sock'
const CONFIG_FOLDER = '/run/secrets/docker'
const CONFIG_FILE = `${CONFIG_FOLDER}/config.json`

/**
 * Adds a mount of the daemon's socket, and DOCKER_CONFIG if there are registry credentials.
 * @throws ShoalError `bad-usage` for a daemon without a local socket
 */
export async function withApiSocket(
  context: CliContext,
  body: CreateBody,
  hasCredentials: boolean,
): Promise<CreateBody> {
  const endpoint = await resolveEndpoint(context)
  if (endpoint.kind !== 'unix') throw badUsage('--use-api-socket needs a daemon that listens on a socket: unix:///PATH')
  const mount = { Type: 'bind', Source: endpoint.path, Target: SOCKET } as const
  return {
    ...body,
    Env: [...(body.Env ?? []), ...(hasCredentials ? [`DOCKER_CONFIG=${CONFIG_FOLDER}`] : [])],
    HostConfig: { ...body.HostConfig, Mounts: [...(body.HostConfig.Mounts ?? []), mount] },
  }
}

/** A config.json with the user's registry credentials, including those of credential helpers; undefined for none. */
export async function credentialsJson(context: CliContext): Promise<string | undefined> {
  const all = await credentialStore(context).all()
  const entries = [...all].map(([address, { username = '', password = '', identitytoken }]) => {
    const auth = Buffer.from(`${username}:${password}`).toString('base64')
    return [address, { auth, ...(identitytoken === undefined ? {} : { identitytoken }) }] as const
  })
  return entries.length === 0 ? undefined : JSON.stringify({ auths: Object.fromEntries(entries) }, undefined, '\t')
}

export async function copyCredentials(context: CliContext, path: ContainerPath, text: string): Promise<void> {
  const body = packTar(tar => tar.add({ name: CONFIG_FILE, mode: 0o600 }, text))
  await context.api().json('PUT', `${path}/archive`, { query: { path: '/', noOverwriteDirNonDir: true }, body })
}
