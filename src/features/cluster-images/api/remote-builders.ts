import type { Duplex } from 'node:stream'
import { versionNeeded } from '../../../api/swarm/capability.ts'
import { abortable } from '../../../base/async/abort.ts'
import { ShoalError } from '../../../base/errors.ts'
import { forwardRequest, type Forwarded, type ForwardedRequest } from '../../../http/server/forward-request.ts'
import { readText } from '../../../http/server/json-body.ts'
import type { Headers, Reply } from '../../../http/server/reply.ts'
import type { TaskAccessBackend } from '../../../http/task-access/task-access-backend.ts'
import { joinStreams } from '../../../system/join-streams.ts'
import { BUILD_PROTOCOL, NODE_BLOBS_PATH, NODE_STACKS_PATH } from '../node/host-builds.ts'

/** The builders of other nodes, over the connections of task access. Methods throw `node-unreachable`. */
export class RemoteBuilders {
  readonly #taskAccess: Pick<TaskAccessBackend, 'find'>

  constructor(taskAccess: Pick<TaskAccessBackend, 'find'>) {
    this.#taskAccess = taskAccess
  }

  /** Joins a client's connection with one to BuildKit's API of a node. */
  async connect(nodeId: string, path: string, given: Headers, signal: AbortSignal): Promise<Reply> {
    const headers = { ...given, connection: 'Upgrade', upgrade: BUILD_PROTOCOL }
    const { stream } = await this.#request(nodeId, { method: 'POST', path, headers, body: undefined }, signal)
    return { kind: 'upgrade', protocol: BUILD_PROTOCOL, take: client => joinStreams(client, stream as Duplex) }
  }

  /** Whether a deployer's build for this stack has made the image there. */
  async hasBuilt(nodeId: string, stack: string, imageId: string, signal: AbortSignal): Promise<boolean> {
    const path = `${NODE_STACKS_PATH}/${stack}/results/${encodeURIComponent(imageId)}`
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

  /** A configuration or layer of the node's engine. The caller verifies the digest. */
  async *read(nodeId: string, digest: string, signal: AbortSignal): AsyncIterable<Uint8Array> {
    const request = { method: 'GET', path: `${NODE_BLOBS_PATH}/${digest}`, headers: {}, body: undefined }
    const { stream, connection, hostname } = await this.#request(nodeId, request, signal)
    try {
      yield* stream
    } catch (cause) {
      signal.throwIfAborted()
      throw unreachable(hostname, 'the connection to it broke', cause)
    } finally {
      connection.destroy()
    }
  }

  /** The connection ends with the signal. */
  async #request(nodeId: string, request: ForwardedRequest, signal: AbortSignal) {
    const { connection, hostname = nodeId } = (await this.#taskAccess.find({ nodeId }, signal)) ?? {}
    if (connection === undefined) throw unreachable(hostname, 'it is no other node of this cluster')
    try {
      const answer: Forwarded = await abortable(forwardRequest(connection, request), signal)
      if (answer.kind === 'upgraded' || answer.status === 200) return { stream: answer.stream, connection, hostname }
      const { message } = JSON.parse(await readText(answer.stream)) as { readonly message: string }
      const isOld = message.endsWith('page not found')
      throw unreachable(hostname, isOld ? `it needs ${versionNeeded('cluster-builds')} for this build` : message)
    } catch (error) {
      connection.destroy()
      signal.throwIfAborted()
      throw error instanceof ShoalError ? error : unreachable(hostname, 'the connection to it broke', error)
    }
  }
}

function unreachable(hostname: string, why: string, cause?: unknown): ShoalError {
  return new ShoalError('unavailable', 'node-unreachable', `cannot build on ${hostname}: ${why}`, { cause })
}
