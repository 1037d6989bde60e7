import { DIRECT_SOLVE_LABEL } from '../../api/engine/pushed-image-json.ts'
import { CONTROL_RPC } from '../../api/generated/buildkit/methods.ts'
import { hasCode, messageOf } from '../../base/errors.ts'
import { SocketClient } from '../../platform/rpc/socket-client.ts'
import type { CliContext } from '../cli-context.ts'

const WORKER_LABEL_PREFIX = 'org.mobyproject.buildkit.worker'

/** The properties of a daemon's BuildKit worker. */
export interface BuildWorker {
  /**
   * Whether the daemon pushes images itself, with indexes and attestations. dockerd needs containerd's store for it.
   */
  readonly hasManifests: boolean
  readonly isShoal: boolean
  /** The address for "host-gateway" in --add-host. If the daemon reports none, the keyword is passed on unchanged. */
  readonly hostGateway: string
}

/** A connection to BuildKit's API of the daemon. */
export interface Builder extends Disposable {
  readonly client: SocketClient
  readonly worker: BuildWorker
  /** Whether a build may be one call that brings its Dockerfile along. A deployer's may not. */
  readonly solvesDirectly: boolean
  /** URL path prefix of the `/grpc` and `/session` requests. */
  readonly prefix: string
  /** Query parameters of the `/grpc` and `/session` requests. */
  readonly query: Readonly<Record<string, string>>
}

/**
 * @param nodeId another node to build on, reached through the daemon
 * @param stack the stack that a deployer builds for
 * @returns the error message if the daemon has no BuildKit API, or a proxy does not forward it
 */
export async function connectBuilder(
  { api, signal }: CliContext,
  nodeId?: string,
  stack?: string,
): Promise<Builder | string> {
  const prefix = nodeId === undefined ? '' : `/swarm/builders/${nodeId}`
  const query: Builder['query'] = stack === undefined ? {} : { stack }
  let client: SocketClient
  try {
    client = new SocketClient(await api().hijack(`${prefix}/grpc`, { query, isUnversioned: true, signal }, 'h2c'))
  } catch (error) {
    if (hasCode(error, 'api-error')) return messageOf(error)
    throw error
  }
  try {
    const { record } = await client.unary(CONTROL_RPC.listWorkers, { filter: [] }, { signal })
    const { labels = {}, version } = record[0] ?? {}
    const worker = {
      hasManifests: labels[`${WORKER_LABEL_PREFIX}.snapshotter`] !== undefined,
      isShoal: version?.package === 'shoal',
      hostGateway: labels[`${WORKER_LABEL_PREFIX}.moby.host-gateway-ip`] ?? 'host-gateway',
    }
    const solvesDirectly = DIRECT_SOLVE_LABEL in labels && stack === undefined
    return { client, worker, solvesDirectly, prefix, query, [Symbol.dispose]: () => client[Symbol.dispose]() }
  } catch (error) {
    client[Symbol.dispose]()
    throw error
  }
}
