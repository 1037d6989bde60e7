import { CONTROL_RPC } from '../../api/generated/buildkit/methods.ts'
import { hasCode, messageOf } from '../../base/errors.ts'
import { SocketClient } from '../../platform/rpc/socket-client.ts'
import type { CliContext } from '../cli-context.ts'

const LABEL = 'org.mobyproject.buildkit.worker'

/** What a daemon says of its builder. */
export interface BuildWorker {
  /** It pushes images by itself, with indexes and attestations. dockerd does so only with containerd's image store. */
  readonly hasManifests: boolean
  readonly isShoal: boolean
  /** What stands for "host-gateway" in --add-host. A daemon that does not say may know the word itself. */
  readonly hostGateway: string
}

/** A connection to BuildKit's API of the daemon. */
export interface Builder extends Disposable {
  readonly client: SocketClient
  readonly worker: BuildWorker
  /** What the paths of its connections begin with. */
  readonly prefix: string
  /** Their query. */
  readonly query: Readonly<Record<string, string>>
}

/**
 * @param nodeId another node of the cluster, which the daemon connects to
 * @param stack that a deployer builds for
 * @returns the daemon's answer if it has no such API, or if a proxy before it does not pass it on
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
      hasManifests: labels[`${LABEL}.snapshotter`] !== undefined,
      isShoal: version?.package === 'shoal',
      hostGateway: labels[`${LABEL}.moby.host-gateway-ip`] ?? 'host-gateway',
    }
    return { client, worker, prefix, query, [Symbol.dispose]: () => client[Symbol.dispose]() }
  } catch (error) {
    client[Symbol.dispose]()
    throw error
  }
}
