import type { Duplex } from 'node:stream'
import { versionNeeded } from '../../../api/swarm/capability.ts'
import { abortable } from '../../../base/async/abort.ts'
import { ShoalError } from '../../../base/errors.ts'
import { forwardRequest, type Forwarded, type ForwardedRequest } from '../../../http/server/forward-request.ts'
import { readText } from '../../../http/server/json-body.ts'
import type { Headers, Reply } from '../../../http/server/reply.ts'
import type { TaskAccessBackend } from '../../../http/task-access/task-access-backend.ts'
import { joinStreams } from '../../../system/join-streams.ts'
import { BUILD_PROTOCOL, NODE_BLOBS_PATH, DEPLOYER_BUILDS_PATH } from '../node/host-builds.ts'

/** Client for the builders of other nodes, over the tunnels that also carry `exec`. Throws `node-unreachable`. */
export class RemoteBuilders {
  readonly #taskAccess: Pick<TaskAccessBackend, 'find'>

  constructor(taskAccess: Pick<TaskAccessBackend, 'find'>) {
    this.#taskAccess = taskAccess
  }

  /** Proxies a client's connection to a node's BuildKit API. */
  async connect(nodeId: string, path: string, given: Headers, signal: AbortSignal): Promise<Reply> {
    const headers = { ...given, connection: 'Upgrade', upgrade: BUILD_PROTOCOL }
    const { stream } = await this.#request(nodeId, { method: 'POST', path, headers, body: undefined }, signal)
    return { kind: 'upgrade', protocol: BUILD_PROTOCOL, take: client => joinStreams(client, stream as Duplex) }
  }

  /** Whether the image was built on that node by a deployer's build for this stack. */
  async hasBuilt(nodeId: string, stack: string, imageId: string, signal: AbortSignal): Promise<boolean> {
    const path = `${DEPLOYER_BUILDS_PATH}/${stack}/results/${encodeURIComponent(imageId)}`
    const { stream, connection } = await this.#request(
      nodeId,
      { method: 'GET', path, headers: {}, body: undefined },
      signal,
    )
    try {
      return JSON.parse(await readText(stream)) === true
    } finally {
      connection.destroy()
    }
  }

  /** Streams an image config or layer from the node's engine. The caller verifies the digest. */
  async *read(nodeId: string, digest: string, signal: AbortSignal): AsyncIterable<Uint8Array> {
    const request = { method: 'GET', path: `${NODE_BLOBS_PATH}/${digest}`, headers: {}, body: undefined }
    const { stream, connection, hostname } = await this.#request(nodeId, request, signal)
    try {
      yield* stream
    } catch (cause) {
      signal.throwIfAborted()
      throw builderUnreachableError(hostname, 'the connection to it broke', cause)
    } finally {
      connection.destroy()
    }
  }

  /** Sends an HTTP request to a node. The connection is closed when the signal aborts. */
  async #request(nodeId: string, request: ForwardedRequest, signal: AbortSignal) {
    const { connection, hostname = nodeId } = (await this.#taskAccess.find({ nodeId }, signal)) ?? {}
    if (connection === undefined) throw builderUnreachableError(hostname, 'it is not another node of this cluster')
    try {
      const answer: Forwarded = await abortable(forwardRequest(connection, request), signal)
      if (answer.kind === 'upgraded' || answer.status === 200) return { stream: answer.stream, connection, hostname }
      const { message } = JSON.parse(await readText(answer.stream)) as { readonly message: string }
      const isOld = message.endsWith('page not found')
      throw builderUnreachableError(
        hostname,
        isOld ? `it needs ${versionNeeded('cluster-builds')} for this build` : message,
      )
    } catch (error) {
      connection.destroy()
      signal.throwIfAborted()
      throw error instanceof ShoalError ? error : builderUnreachableError(hostname, 'the connection to it broke', error)
    }
  }
}

function builderUnreachableError(hostname: string, why: string, cause?: unknown): ShoalError {
  return new ShoalError('unavailable', 'node-unreachable', `cannot build on ${hostname}: ${why}`, { cause })
}
