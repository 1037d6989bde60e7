/** Start-first updates of the shop under traffic, to versions that are unreachable, slow to start or never healthy. */
import assert from 'node:assert/strict'
import { after, before, test, type TestContext } from 'node:test'
import { SHOP } from '../../../support/applications/examples.ts'
import { startCluster, type Platform } from '../../../support/applications/platforms.ts'
import { Project } from '../../../support/applications/project.ts'
import { dispose } from '../../../support/dispose.ts'

const WEB = {
  deploy: { replicas: 2, update_config: { order: 'start-first' }, labels: { 'shoal.update.listen-timeout': '40s' } },
}
/** Gives up after about three seconds. */
const IMPATIENT_CHECK = { start_period: '1s', start_interval: '1s', interval: '1s', retries: 2 }

const serverOn = (address: string): string => `exec gunicorn --bind ${address}:8000 --preload web:app`

let platform: Platform | undefined
let shop: Project
before(async () => {
  platform = await startCluster('shoalappstarts', SHOP.images)
  shop = new Project(platform, SHOP)
  shop.override({ services: { web: WEB } })
  await shop.up(...shop.hostFlags())
})
after(async () => dispose(platform?.lab))

/** Deploys a version of the web service, during which no request may fail. @returns what `up` has said */
async function deploy(t: TestContext, version: object, status: number): Promise<string> {
  let said = ''
  shop.override({ services: { web: { ...WEB, ...version } } })
  const traffic = await shop.underTraffic(async () => {
    const ended = await shop.run('up')
    said = ended.said
    assert.equal(ended.status, status, said)
  })
  t.diagnostic(traffic.summary())
  assert.deepEqual(traffic.failures, [])
  await shop.verify()
  return said
}

const outcomes = async (): Promise<readonly string[]> =>
  (await shop.ok('stack', 'history', '--format', '{{.State}}', 'shop')).trim().split('\n')

test('a healthy version that listens on 127.0.0.1 fails, and the good replicas stay', async t => {
  const replicas = await shop.containers('web')
  const said = await deploy(t, { command: ['sh', '-c', serverOn('127.0.0.1')] }, 1)
  assert.match(said, /it listens on 127\.0\.0\.1:8000[^]*rolled back to revision 1/)
  assert.deepEqual(await shop.containers('web'), replicas)
  assert.deepEqual(await outcomes(), ['succeeded', 'failed', 'succeeded'])
})

test('a version that is never healthy shows what its check prints, and is rolled back', async t => {
  const replicas = await shop.containers('web')
  const said = await deploy(t, { healthcheck: { ...IMPATIENT_CHECK, test: 'echo no such table; exit 1' } }, 1)
  assert.match(said, /health check: .*no such table[^]*rolled back to revision 3/)
  assert.deepEqual(await shop.containers('web'), replicas)
})

test('a version that starts more slowly than its health check allows replaces the replicas', async t => {
  const command = ['sh', '-c', `sleep 15; ${serverOn('0.0.0.0')}`]
  assert.match(await deploy(t, { command, healthcheck: IMPATIENT_CHECK }, 0), /shop is up/)
  assert.equal((await outcomes())[0], 'succeeded')
})
