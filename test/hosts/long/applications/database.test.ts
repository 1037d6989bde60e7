/** The short test of this folder: WordPress's MariaDB alone, in the steps that are most likely to cost its data. */
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { WORDPRESS } from '../../../support/applications/examples.ts'
import { startCluster, type Platform } from '../../../support/applications/platforms.ts'
import { Project } from '../../../support/applications/project.ts'
import { dispose } from '../../../support/dispose.ts'
import { crash, prolongFirstStart, scaleDatabases, stageOnSameVolume } from './steps.ts'

let platform: Platform | undefined
let project: Project
before(async () => {
  platform = await startCluster('shoalappdatabase', ['mariadb'])
  project = new Project(platform, WORDPRESS)
})
after(async () => dispose(platform?.lab))

test('a first import that takes longer than the health check allows runs to its end', async () => {
  using _slow = prolongFirstStart(project)
  await project.up('db')
  await project.exec('db', WORDPRESS.slowStart.check)
})

test('the database keeps its data and its host name through a crash', async () => {
  const hostName = await project.exec('db', 'hostname')
  await crash(project)
  assert.equal(await project.exec('db', 'hostname'), hostName)
  await project.exec('db', WORDPRESS.slowStart.check)
  await project.checkDatabases()
})

test('a second server on its files is refused, as a replica and in another stack', async () => {
  await scaleDatabases(project)
  await stageOnSameVolume(project)
})
