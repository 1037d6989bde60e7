/** Services with both `image` and `build`, under `shoal compose up` and `shoal up`. */
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { AppRegistry } from '../../../support/app-registry.ts'
import { dispose } from '../../../support/dispose.ts'
import { LabProject, SLEEPER } from '../../../support/lab-project.ts'
import { Lab } from '../../../support/lab.ts'

const FAST = { ...SLEEPER, pull_policy: undefined, deploy: { update_config: { monitor: '1s' } } }

let lab: Lab
let registry: AppRegistry
before(async () => {
  lab = await Lab.up('shoalpublished', 1, { flags: AppRegistry.flags(1) })
  await lab.form(1, 1)
  registry = await AppRegistry.start(lab, 1)
})
after(async () => dispose(registry, lab))

function projectOf(name: string, image: string): LabProject {
  const project = new LabProject(lab, name)
  project.save({ services: { web: { ...FAST, image, build: '.' } } })
  return project
}
const edit = (project: LabProject, text: string): void =>
  project.save(`FROM busybox\nRUN mkdir -p /www && echo ${text} >/www/index.html`, 'Dockerfile')
const versionOf = async (project: LabProject): Promise<string> => project.run('compose exec web cat /www/index.html')

test('a project without its sources deploys, unless a build is asked for', async () => {
  const app = projectOf('bare', await registry.publish('bare', 32))
  assert.match(await app.run('up --build', 1), /Dockerfile/)
  assert.match(await app.run('up'), /Using the existing image \S+: its sources are missing[^]*bare is up/)
  assert.match(await app.run('compose up --no-build'), /is up to date/)
})

test('compose up runs the published image, and builds on request', async () => {
  const app = projectOf('released', await registry.publish('release', 32))
  edit(app, 'one')
  assert.match(await app.run('compose up'), /Using the existing image \S+: add --build to build it/)
  assert.equal(await versionOf(app), 'release')
  assert.match(await app.run('compose pull'), /app:release is up to date/)
  await app.run('compose up --build')
  assert.equal(await versionOf(app), 'one')
})

test('compose up builds an image that exists nowhere once; compose build and shoal up build it again', async () => {
  const app = projectOf('own', '10.99.0.1:5000/unpublished')
  edit(app, 'one')
  assert.match(await app.run('compose pull'), /skipped, since it is built/)
  await app.run('compose up')
  edit(app, 'two')
  assert.match(await app.run('compose up'), /is up to date/)
  await app.run('compose build')
  await app.run('compose up')
  assert.equal(await versionOf(app), 'two')
  edit(app, 'three')
  await app.run('up')
  assert.equal(await versionOf(app), 'three')
})
