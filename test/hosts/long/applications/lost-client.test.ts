/** A bad deployment of the shop loses its client, and then its leader. */
import assert from 'node:assert/strict'
import test from 'node:test'
import { SHOP } from '../../../support/applications/examples.ts'
import { startCluster } from '../../../support/applications/platforms.ts'
import { Project } from '../../../support/applications/project.ts'
import type { Lab } from '../../../support/lab.ts'

test('the stack returns to its newest good revision, with every acknowledged order', async t => {
  const platform = await startCluster('shoalapplost', SHOP.images)
  await using lab = platform.lab as Lab
  await lab.ok(1, 'node', 'promote', 'h2', 'h3')
  const shop = new Project(platform, SHOP)
  const hasStates = async (states: RegExp): Promise<void> =>
    shop.waitFor(String(states), async () =>
      assert.match(await shop.ok('stack', 'history', '--format', '{{.State}}', 'shop'), states),
    )
  await shop.up(...shop.hostFlags())
  shop.edit('web.py', /Welcome/, 'Second')
  await shop.up('--detach')
  await hasStates(/^succeeded\nsucceeded\n$/)
  const traffic = await shop.underTraffic(async () => {
    const leader = /h(\d) Leader/.exec(await lab.ok(1, 'node', 'ls', '--format', '{{.Hostname}} {{.ManagerStatus}}'))
    shop.edit('web.py', /^/, 'import time; time.sleep(8); raise SystemExit(3)\n')
    const client = shop.start('up')
    await hasStates(/^running\n/).finally(() => client.kill('SIGKILL'))
    process.kill(lab.pid(Number(leader?.[1]), 'manager'), 'SIGKILL')
    await hasStates(/^succeeded\nfailed\nsucceeded\nsucceeded\n$/)
  })
  const history = await shop.ok('stack', 'history', 'shop')
  t.diagnostic(`${traffic.summary()}\n${history}`)
  assert.match(history, /rollback to 2 after a failure/)
  assert.match((await shop.site.get('/')).body, /Second/)
  assert.doesNotMatch(await shop.ok('compose', 'exec', '-T', 'worker', 'cat', 'web.py'), /SystemExit/)
  await shop.verify()
})
