/**
 * Copies assets between nodes, over HTTP on their own addresses in the ingress network. Only hosts can open connections
 * there (D-269), and everything is checked against the digest that the task's node has reported to the managers.
 */
import { createReadStream } from 'node:fs'
import { createServer, type Server } from 'node:http'
import type { Socket } from 'node:net'
import { join } from 'node:path'
import { pipeline } from 'node:stream'
import type { Clock } from '../../../../base/clock.ts'
import { ShoalError } from '../../../../base/errors.ts'
import { AssetClient } from './asset-client.ts'
import { DIGEST, parseVersion, type AssetStore } from './asset-store.ts'

const LIST_BYTES_MAX = 8 * 2 ** 20
const CONNECTIONS_MAX = 1_024
/** How many of a service's earlier versions a node fetches that has missed them. */
const EARLIER_VERSIONS_MAX = 10

/** A version that has no task any more. It has an age instead of a time, since the nodes' clocks may differ. */
interface EarlierVersion {
  readonly id: string
  readonly ageMs: number
}

/** Serves `/DIGEST`, and the earlier versions of a service as `/earlier/SERVICE-ID`. */
export function serveAssets(store: AssetStore, clock: Clock): Server {
  const server = createServer(({ url = '' }, response) => {
    const [, name = '', serviceId] = url.split('/')
    if (DIGEST.test(name)) return void pipeline(createReadStream(join(store.folder, name)), response, () => undefined)
    const earlier = store.kept.flatMap(({ id, retiredAtMs, ...kept }): readonly EarlierVersion[] =>
      kept.serviceId === serviceId && retiredAtMs !== undefined ? [{ id, ageMs: clock.nowMs() - retiredAtMs }] : [],
    )
    response.writeHead(name === 'earlier' ? 200 : 404).end(JSON.stringify(earlier))
  })
  server.maxConnections = CONNECTIONS_MAX
  return server
}

/** Fetches the assets of a service from a node that runs one of its tasks. */
export class AssetPeer implements Disposable {
  readonly #client: AssetClient
  readonly #store: AssetStore

  constructor(connect: () => Socket, store: AssetStore, signal: AbortSignal) {
    this.#client = new AssetClient(connect, {}, signal)
    this.#store = store
  }

  /** Adds a version to the store. Only the files that earlier versions lack are transferred. */
  async fetchVersion(serviceId: string, id: string, retiredAtMs: number): Promise<void> {
    const version = this.#store.version(id) ?? parseVersion(await this.#get(id, LIST_BYTES_MAX), id)
    const missing = version.files.filter(file => !this.#store.hasFile(file))
    await this.#client.forEach(missing, async ({ digest, bytes }) => {
      if (this.#store.putFile(await this.#get(digest, bytes)).digest !== digest) throw notSent(digest)
    })
    this.#store.add(serviceId, version, retiredAtMs)
  }

  /** Fetches the newest earlier versions that this node has missed, because it is new or was away. */
  async fetchEarlier(serviceId: string, nowMs: number): Promise<void> {
    const earlier = JSON.parse((await this.#get(`earlier/${serviceId}`, LIST_BYTES_MAX)).toString()) as EarlierVersion[]
    for (const { id, ageMs } of earlier.sort((a, b) => a.ageMs - b.ageMs).slice(0, EARLIER_VERSIONS_MAX))
      if (DIGEST.test(id) && !this.#store.kept.some(kept => kept.serviceId === serviceId && kept.id === id))
        await this.fetchVersion(serviceId, id, nowMs - (ageMs || 0))
  }

  [Symbol.dispose](): void {
    this.#client[Symbol.dispose]()
  }

  async #get(name: string, bytesMax: number): Promise<Buffer> {
    const { status, body } = await this.#client.get(`/${name}`, bytesMax)
    if (status !== 200 || body === undefined) throw notSent(name)
    return body
  }
}

function notSent(name: string): ShoalError {
  return new ShoalError('unavailable', 'node-unreachable', `the node did not send the asset ${name}`)
}
