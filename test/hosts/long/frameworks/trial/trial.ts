/** The test that each framework passes. With RELEASE=COMMIT it runs on that version of Shoal, for comparison. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { releasedBuild } from '../../../upgrade/released-build.ts'
import { Application, HOSTS, type Framework } from './application.ts'
import { Visitors } from './visitors.ts'

/** The last version has the migration, so the rollback runs old code on the new tables. */
const LAST_VERSION = 6

export function testFramework(framework: Framework): void {
  test(`no visitor of ${framework.name} notices five deployments and a rollback`, async context => {
    const release = process.env['RELEASE']
    const build = release === undefined ? undefined : await releasedBuild(release)
    await using application = await Application.start(framework.name, framework, { build })
    await using visitors = new Visitors()
    await visitors.arrive(application.reader.lab, HOSTS)
    const untouched = await visitors.openTab()

    for (let version = 2; version <= LAST_VERSION; version++) {
      if (version === LAST_VERSION) application.addMigration()
      await changeVersion(visitors, version - 1, version, async () => application.deploy(version))
    }
    const rollBack = async (): Promise<unknown> => application.shoal('stack rollback --detach=false shop')
    await changeVersion(visitors, LAST_VERSION, LAST_VERSION - 1, rollBack)

    await untouched.showChart(1)
    await untouched.saveNote()
    await visitors.finish()
    context.diagnostic(visitors.tally.summary())
    visitors.tally.assertFaultless()
    assert((await application.countMigratedNotes()) > 0, 'no note has the column of the migration')
  })
}

/** A tab from before the change gets its own version's chart afterwards, and a new tab gets the new one. */
export async function changeVersion(
  visitors: Visitors,
  from: number,
  to: number,
  change: () => Promise<unknown>,
): Promise<void> {
  await using tab = await visitors.openTab()
  visitors.tally.phase = `from version ${from} to ${to}`
  await change()
  await tab.showChart(from)
  await tab.saveNote()
  await tab.load()
  await tab.showChart(to)
}
