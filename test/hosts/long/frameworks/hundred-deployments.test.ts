/** Django is the quickest to build. DEPLOYMENTS=N shortens the test. */
import assert from 'node:assert/strict'
import { cpSync, readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { NODE_BYTES_MAX } from '../../../../src/features/ingress/node/assets/asset-store.ts'
import { eventually } from '../../../support/until.ts'
import { releasedBuild } from '../../upgrade/released-build.ts'
import { DJANGO } from './django/django.ts'
import { succeed } from './images/images.ts'
import { Application, HOSTS } from './trial/application.ts'
import { changeVersion } from './trial/trial.ts'
import { Visitors } from './trial/visitors.ts'

const DEPLOYMENTS = Number(process.env['DEPLOYMENTS'] ?? 100)
/** The first commit whose containers resolve names without their daemon. */
const UPGRADED_FROM = '49245a8c7'
/** Longer than systemd takes to start a daemon again. */
const DOWN_MS = 3000
const KILLS_AFTER_VERSION = 3
const DRAIN_AFTER_VERSION = 4
const WAIT_MS = 120_000
const ROUND_PAUSE_MS = 2500

test('no visitor notices an upgrade, 100 deployments, killed daemons and a drain', async context => {
  await using application = await Application.start('hundred', DJANGO, {
    build: await releasedBuild(UPGRADED_FROM),
    prepare: ({ folder }) => cpSync('test/hosts/long/frameworks/hundred-deployments', folder, { recursive: true }),
  })
  const { reader } = application
  // Only the first version has a migration, and the step would slow each deployment down.
  const file = readFileSync(join(reader.folder, 'compose.yaml'), 'utf8')
  reader.save('compose.yaml', file.replace(/ +pre_start:\n.*\n/, ''))
  await application.shoal('up --prune --yes')
  await using visitors = new Visitors()
  await visitors.arrive(reader.lab, HOSTS, ROUND_PAUSE_MS)
  const untouched = await visitors.openTab()

  visitors.tally.phase = 'in the upgrade'
  reader.install(resolve('.'))
  await restartDaemons(application, 'stop')
  for (let version = 2; version <= DEPLOYMENTS + 1; version++) {
    await changeVersion(visitors, version - 1, version, async () => application.deploy(version))
    if (version === KILLS_AFTER_VERSION) {
      visitors.tally.phase = 'while daemons are killed'
      await restartDaemons(application, 'kill')
    }
    if (version === DRAIN_AFTER_VERSION) {
      visitors.tally.phase = 'in the drain'
      await drainNodeWithoutData(application)
    }
  }

  await untouched.showChart(1)
  await visitors.finish()
  const keptBytes = await Promise.all(
    HOSTS.map(async host =>
      parseInt(await succeed('du', '-sB1', join(reader.lab.folder, `h${host}/data/http-assets`))),
    ),
  )
  context.diagnostic(`${visitors.tally.summary()}; the nodes keep ${keptBytes.join(', ')} bytes of assets`)
  visitors.tally.assertFaultless()
  assert(keptBytes.every(bytes => bytes <= NODE_BYTES_MAX))
})

async function restartDaemons(application: Application, how: 'stop' | 'kill'): Promise<void> {
  const { reader } = application
  for (const host of HOSTS) {
    assert.equal((await reader.lab.lab(how, String(host))).status, 0)
    await sleep(DOWN_MS)
    await reader.boot(host)
    await eventually('all nodes are back', WAIT_MS, async () => {
      const nodes = await reader.lab.ok(host, 'node', 'ls', '--format', '{{.Status}} {{.ManagerStatus}}')
      return nodes.match(/^Ready (Leader|Reachable)$/gm)?.length === HOSTS.length || undefined
    })
  }
}

async function drainNodeWithoutData(application: Application): Promise<void> {
  const nodesOf = async (service: string): Promise<readonly string[]> =>
    (await application.shoal(`service ps -f desired-state=running --format '{{.Node}}' ${service}`)).split('\n')
  const withData = await nodesOf('shop_db')
  const node = (await nodesOf('shop_web')).find(each => !withData.includes(each))
  assert(node !== undefined, 'all replicas are beside the database')
  await application.shoal(`node drain ${node}`)
  assert(!(await nodesOf('shop_web')).includes(node))
  await application.shoal(`node update --availability active ${node}`)
}
