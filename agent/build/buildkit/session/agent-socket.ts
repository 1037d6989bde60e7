import { mkdir, rm } from 'node:fs/promises'
import { createServer, type Server, type Socket } from 'node:net'
import { join } from 'node:path'
import { SSH_RPC } from '../../../../src/api/generated/buildkit/methods.ts'
import type { AgentSocket } from '../../../../src/api/engine/build-request.ts'
import { hasCode } from '../../../../src/base/errors.ts'
import type { BuildClient } from './client-session.ts'

/** The header that selects one of the client's SSH agents by id. */
const AGENT_HEADER = 'buildkit.ssh.id'
/** Limit of concurrent connections to the socket. A step needs few. */
const CONNECTIONS_MAX = 64

/**
 * Opens a socket that forwards each connection to the client's SSH agent, as a call on its session. The keys stay on
 * the client.
 * @param folder for the socket; must not exist yet
 * @returns undefined when the client offers no agent of this id
 */
export async function openAgentSocket(
  client: BuildClient,
  id: string,
  folder: string,
  signal: AbortSignal,
): Promise<AgentSocket | undefined> {
  try {
    await client.unary(SSH_RPC.checkAgent, { id }, { signal })
  } catch (error) {
    // Clients have no specific status code for an unknown agent.
    if (!signal.aborted && hasCode(error, 'peer-call-failed')) return undefined
    throw error
  }
  const end = new AbortController()
  const stop = AbortSignal.any([signal, end.signal])
  const server = createServer(socket => {
    forward(client, id, socket, stop).then(
      () => socket.end(),
      () => socket.destroy(),
    )
  })
  server.maxConnections = CONNECTIONS_MAX
  await mkdir(folder, { recursive: true, mode: 0o711 })
  const path = join(folder, 'agent')
  await listen(server, path)
  return {
    path,
    [Symbol.asyncDispose]: async () => {
      end.abort()
      server.close()
      await rm(folder, { recursive: true, force: true })
    },
  }
}

async function forward(client: BuildClient, id: string, socket: Socket, signal: AbortSignal): Promise<void> {
  socket.on('error', () => socket.destroy())
  signal.addEventListener('abort', () => socket.destroy(), { once: true })
  const requests = async function* (): AsyncIterable<{ readonly data: Uint8Array }> {
    for await (const data of socket) yield { data: data as Buffer }
  }
  const metadata = { [AGENT_HEADER]: id }
  for await (const { data } of client.stream(SSH_RPC.forwardAgent, requests(), { metadata, signal }))
    if (!socket.destroyed) socket.write(data)
}

function listen(server: Server, path: string): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', reject)
    server.listen(path, () => {
      server.off('error', reject)
      server.on('error', () => undefined)
      resolve()
    })
  })
}
