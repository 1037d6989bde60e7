/** The shop's migration drops a column of its PostgreSQL, and then fails. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Lab } from '../../../support/lab.ts'
import { Project } from '../../../support/applications/project.ts'
import { SHOP } from '../../../support/applications/examples.ts'
import { startCluster } from '../../../support/applications/platforms.ts'

test('the printed command brings back code and rows, can be undone, and also restores a removed stack', async t => {
  const platform = await startCluster('shoalmigration', SHOP.images)
  await using lab = platform.lab as Lab
  const shop = new Project(platform, SHOP)
  const columns = (): Promise<string> => shop.exec('db', `psql -U shop -Ac 'SELECT * FROM orders LIMIT 0'`)
  const runPrinted = (said: string): Promise<string> =>
    shop.ok(...(/shoal (backup restore .*)/.exec(said)?.[1] ?? assert.fail(said)).split(' '), '--yes')
  shop.save({ key: 'sesame', '../backups.env': `RESTIC_REPOSITORY=${lab.folder}/repository\nRESTIC_PASSWORD=x\n` })
  shop.override({ services: { db: { secrets: ['key'] } }, secrets: { key: { file: './key' } } })
  await shop.up(...shop.hostFlags())
  await shop.ok('backup', 'enable', '../backups.env')
  await shop.underTraffic(async () => {})
  await shop.verify()

  shop.save({ 'migrations/002-drop.sql': 'ALTER TABLE orders DROP shipped;\nCOMMIT;\nSELECT 1 / 0;\n' })
  assert.match((await shop.run('up', '--dry-run')).said, /backed up first, because shop_migrate runs/)
  assert.doesNotMatch((await shop.run('up', '--dry-run', '--no-backup')).said, /backed up/)
  const failed = await shop.run('up')
  assert.equal(failed.status, 1)
  assert.doesNotMatch(await columns(), /shipped/)
  const restored = await runPrinted(failed.said)
  t.diagnostic(`${failed.said}${restored}`)
  await shop.verify()

  await runPrinted(restored)
  assert.doesNotMatch(await columns(), /shipped/)

  await shop.ok('stack', 'rm', '--detach=false', 'shop')
  await runPrinted(failed.said)
  assert.equal(await shop.exec('db', 'cat /run/secrets/key'), 'sesame')
  await shop.verify()
})
