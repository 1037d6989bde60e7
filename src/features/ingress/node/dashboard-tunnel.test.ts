import assert from 'node:assert/strict'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { text } from 'node:stream/consumers'
import type { ManagerParts } from '../../../../manager/feature/feature.ts'
import { createTestStore } from '../../../../manager/store/test-store.ts'
import { eventually } from '../../../../test/support/until.ts'
import { make } from '../../../api/codec/codec.ts'
import { DASHBOARD_HOST } from '../../../api/swarm/http/dashboard-route.ts'
import { HTTP_INGRESS, HTTP_NODES } from '../../../api/swarm/http/ingress-settings.ts'
import { TaskGroup } from '../../../base/async/task-group.ts'
import { SeededRandom } from '../../../platform/clock/seeded-random.ts'
import { SystemClock } from '../../../platform/clock/system-clock.ts'
import { MemoryLogger } from '../../../platform/log/memory-logger.ts'
import { MemoryNetwork } from '../../../platform/rpc/memory-rpc.ts'
import { ACCESS } from '../../access/manager/feature.ts'
import { ingress } from '../manager/feature.ts'
import { DashboardTunnel } from './dashboard-tunnel.ts'
import test, { type TestContext } from 'node:test'
import { serveDashboardViaIngress } from '../../access/node/feature.ts'

const HOST = 'shoal.example.test'

/** The managers `idle`, whose daemon does not run, and `good`; the ingress node `edge`, and the node `inner`. */
async function startCluster(t: TestContext) {
  const [clock, logger, addresses] = [new SystemClock(), new MemoryLogger(), [] as string[]]
  const [network, work, { store }] = [new MemoryNetwork({ clock }), new TaskGroup(logger), await createTestStore()]
  await store.update(tx => {
    const labels = { [HTTP_INGRESS]: 'true', [HTTP_NODES]: 'edge', [DASHBOARD_HOST]: HOST }
    tx.create('cluster', make('Cluster', { id: 'c', spec: { annotations: { name: 'default', labels } } }))
    for (const id of ['edge', 'inner'])
      tx.create('node', make('Node', { id, spec: { annotations: { labels: { [id]: '' } } } }))
  })
  const parts = { store, clock, logger, random: new SeededRandom(1) } as Partial<ManagerParts> as ManagerParts
  t.after(() => work[Symbol.asyncDispose]())
  for (const name of ['idle', 'good']) {
    const server = network.createServer()
    t.after(() => server[Symbol.asyncDispose]())
    for (const feature of [ACCESS, ingress(undefined)])
      for (const { method, handler } of feature.rpcs?.(parts, () => ({})) ?? []) server.handle(method, handler)
    for (const address of [`${name}:2377`, `unix:/${name}`]) await server.listen(address)
  }
  const manager = network.createDialer().dial('unix:/good')
  const server = { serve: async (_: IncomingMessage, __: ServerResponse) => assert.fail('nobody is signed in') }
  const record = (entry: { readonly Object: string }): void => void addresses.push(entry.Object)
  work.run('daemon', signal =>
    serveDashboardViaIngress({ server, manager: () => manager, record, clock, logger }, signal),
  )
  const ask = async (nodeId: string, headers: string): Promise<string> => {
    const dialer = network.createDialer({ identity: { nodeId, role: 'worker', clusterId: 'c' } })
    await using tunnel = new DashboardTunnel({
      dialer,
      managers: () => ['gone:2377', 'idle:2377', 'good:2377'],
      clock,
      logger,
    })
    const connection = tunnel.connect()
    connection.write(`GET /nodes HTTP/1.1\r\nX-Real-Ip: 192.0.2.7\r\n${headers}\r\n\r\n`)
    return await text(connection)
  }
  return { ask, addresses }
}

test('a request finds a manager that serves, but only from an ingress node, by HTTPS, under the name', async t => {
  const { ask, addresses } = await startCluster(t)
  const secure = `Host: ${HOST}\r\nX-Forwarded-Proto: https`
  await eventually(
    'the gate',
    20_000,
    async () => /^HTTP\/1.1 401 [^]*not-signed-in/.exec(await ask('edge', secure)) ?? undefined,
  )
  assert.deepEqual(addresses, ['192.0.2.7'])
  assert.match(await ask('inner', secure), /^HTTP\/1.1 503 [^]*No manager/)
  assert.match(await ask('edge', secure.replace('https', 'http')), /^HTTP\/1.1 403 [^]*HTTPS only/)
  assert.match(await ask('edge', secure.replace('shoal', 'other')), /^HTTP\/1.1 421 /)
})
