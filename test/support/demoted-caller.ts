/**
 * Calls a lab's manager at 10.99.0.1:2377 with the certificate in a folder; prints one line of JSON: what became of
 * each call.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { RAFT_MESSAGES } from '../../manager/raft/peer-stream.ts'
import { encode } from '../../src/api/codec/codec.ts'
import { CONTROL_RPC, RAFT_MEMBERSHIP_RPC, RECOVERY_RPC } from '../../src/api/generated/methods.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { streamOf } from '../../src/base/rpc.ts'
import { readNodeCertificate } from '../../src/ca/node-certificate.ts'
import { fixedCredentials } from '../../src/platform/rpc/credentials-source.ts'
import { GrpcDialer } from '../../src/platform/rpc/grpc-dialer.ts'

const ADDRESS = '10.99.0.1:2377'
const LIMIT = { timeoutMs: 20_000 }
/** Any that no member has. */
const NEW_RAFT_ID = 4711
const read = (name: string): string => readFileSync(join(process.argv[2] ?? '', name), 'utf8')
const certPem = read('swarm-node.crt')
const dialer = new GrpcDialer({
  credentials: fixedCredentials({ rootCertsPem: read('swarm-root-ca.crt'), certPem, keyPem: read('swarm-node.key') }),
})
const { clusterId, role } = readNodeCertificate(certPem)
await using client = dialer.dial(ADDRESS)

async function outcomeOf(work: () => Promise<unknown>): Promise<string> {
  try {
    await work()
    return 'answered'
  } catch (error) {
    return error instanceof ShoalError ? error.code : String(error)
  }
}

async function saveState(): Promise<void> {
  for await (const _ of client.stream(RECOVERY_RPC.saveState, streamOf({}), LIMIT));
}

/** Two messages: the second is read after the first was answered. */
async function raftMessages(): Promise<void> {
  const { selfId } = await client.unary(RAFT_MEMBERSHIP_RPC.members, {}, LIMIT)
  const greeting = encode('RaftEnvelope', { clusterId, from: NEW_RAFT_ID, to: selfId })
  await new Promise<void>((resolve, reject) => {
    const timer = setTimeout(resolve, LIMIT.timeoutMs)
    const channel = dialer.openMessages(ADDRESS, RAFT_MESSAGES, {
      onReady: () => {
        channel.send(greeting)
      },
      onAccepted: () => {
        clearTimeout(timer)
        channel[Symbol.dispose]()
        resolve()
      },
      onClosed: error => {
        clearTimeout(timer)
        reject(error)
      },
    })
  })
}

const [list, state, raft] = await Promise.all([
  outcomeOf(() => client.unary(CONTROL_RPC.list, { kind: 'secret', filters: {} }, LIMIT)),
  outcomeOf(saveState),
  outcomeOf(raftMessages),
])
process.stdout.write(JSON.stringify({ role, list, state, raft }))
