/** The tests that all applications share. They build on each other. `DRAFT=1` prints the commands and their output. */
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import type { Example } from '../../../support/applications/examples.ts'
import { startCluster, startCompose, type Platform } from '../../../support/applications/platforms.ts'
import { Project } from '../../../support/applications/project.ts'
import { dispose } from '../../../support/dispose.ts'
import * as steps from './steps.ts'

type Action = (project: Project, progress: () => Promise<void>) => Promise<void>

export function journey(example: Example, under: 'shoal' | 'compose'): void {
  const isShoal = under === 'shoal'
  let platform: Platform | undefined
  let project: Project
  let hostNames: readonly string[] | undefined
  before(async () => {
    platform = await (isShoal ? startCluster : startCompose)(`${under}app${example.name}`, example.images)
    project = new Project(platform, example)
  })
  after(async () => dispose(platform?.lab))

  const readHostNames = async (): Promise<readonly string[]> =>
    Promise.all(Object.keys(example.checks).map(async service => project.exec(service, 'hostname')))

  /** Runs the action under traffic, and then checks the data. */
  const step = (name: string, action: Action): void => {
    test(name, async t => {
      assert(hostNames !== undefined, 'the first start failed')
      const traffic = await project.underTraffic(async writes => action(project, async () => writes.progress()))
      t.diagnostic(traffic.summary())
      if (traffic.failures.length > 0) t.diagnostic(`the last failure: ${traffic.failures.at(-1)}`)
      if (isShoal) assert.deepEqual(await readHostNames(), hostNames)
      await project.verify()
      await example.probe?.(project.site)
    })
  }

  test('a first start that takes longer than the health check allows runs to its end', async () => {
    await steps.startSlowly(project)
    await project.verify()
    hostNames = await readHostNames()
  })
  step('a change of the application and its database loses no write', steps.change)
  if (example.client !== undefined) step("the database's client runs beside its server", steps.runClient)
  step('a crash of the database loses no write', steps.crash)
  step('the application returns by itself after a reboot', steps.reboot)
  if (isShoal) step('a drain takes the data along', steps.drain)
  step('a renamed service takes over the data from the old one', steps.rename)
  // Under Compose, two replicas cannot publish one port.
  if (isShoal) step('the web service scales to two replicas and back', steps.scaleWeb)
  if (isShoal && example.isServer) {
    step('a second replica of a database is refused, with a remedy', steps.scaleDatabases)
    step("a second stack on the database's volume is refused, with a remedy", steps.stageOnSameVolume)
  }
  step('a staging copy has data of its own, and its removal takes no other', steps.stage)
  step('down and up keep the data and the address', steps.downAndUp)
  if (!isShoal && example.isServer)
    test('unlike Shoal, Compose starts a second server on the same files', async () =>
      steps.scaleDatabaseUnguarded(project))
}
