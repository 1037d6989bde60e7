import { join } from 'node:path'
import { DISPATCHER_RPC } from '../api/generated/methods.ts'
import { CertificateFiles } from '../platform/certificates/certificate-files.ts'
import { fixedCredentials } from '../platform/rpc/credentials-source.ts'
import { memberDialer } from './member-dialer.ts'
import { completeCredentials, tlsCredentials } from './node-certificates.ts'
import { StateFile } from './state-file.ts'
import type { SwarmState } from './swarm-state.ts'

/** Includes the TLS handshakes, which take seconds on a busy host. */
const TIMEOUT_MS = 15_000

/**
 * Tells the leader that this node's tasks stop although its daemon announced a restart, so that they are replaced at
 * once. Does nothing outside a cluster.
 * @throws Error if the node's key is locked, or no manager accepts the report
 */
export async function reportShutdown(dataFolder: string): Promise<void> {
  const state = new StateFile<SwarmState>(join(dataFolder, 'swarm/state.json')).read()
  if (state === undefined) return
  const folder = join(dataFolder, 'swarm/certificates')
  const credentials = tlsCredentials(completeCredentials(await new CertificateFiles(folder).load(), folder))
  const dialer = memberDialer(() => state, fixedCredentials(credentials))
  await Promise.any(
    state.managers.map(async ({ addr }) => {
      await using client = dialer.dial(addr)
      const request = { sessionId: '', appliedNetworks: [], goingDown: true }
      await client.unary(DISPATCHER_RPC.heartbeat, request, { timeoutMs: TIMEOUT_MS })
    }),
  )
}
