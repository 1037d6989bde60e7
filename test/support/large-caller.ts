/**
 * Sends a lab's manager at 10.99.0.1:2377 messages of 48 MB without a certificate; prints the code that each is refused
 * with. Its argument is the lab's folder.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { make } from '../../src/api/codec/codec.ts'
import { CA_RPC, CONTROL_RPC } from '../../src/api/generated/methods.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { fixedCredentials } from '../../src/platform/rpc/credentials-source.ts'
import { GrpcDialer } from '../../src/platform/rpc/grpc-dialer.ts'

const data = new Uint8Array(48_000_000)
const rootCertsPem = readFileSync(join(process.argv[2] ?? '', 'h1/data/swarm/certificates/swarm-root-ca.crt'), 'utf8')
await using client = new GrpcDialer({ credentials: fixedCredentials({ rootCertsPem }) }).dial('10.99.0.1:2377')
const create = (): Promise<unknown> =>
  client.unary(CONTROL_RPC.create, { spec: { secret: make('SecretSpec', { annotations: { name: 'large' }, data }) } })
const issue = (): Promise<unknown> =>
  client.unary(CA_RPC.issueCertificate, { csrPem: data, token: '', availability: 'active' })
const outcomes: string[] = []
for (const call of [create, create, issue])
  outcomes.push(
    await call().then(
      () => 'answered',
      (error: unknown) => (error instanceof ShoalError ? error.code : String(error)),
    ),
  )
process.stdout.write(outcomes.join(' '))
