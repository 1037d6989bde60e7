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
  assert.match(await app.run('compose up'), /is up, without a build of \S+app:release/)
  assert.match(await app.run('compose pull'), /app:release is up to date/)
  await app.run('compose up --build')
  assert.equal(await versionOf(app), 'one')
})

test('compose up builds an image that exists nowhere, and then each change of its sources', async () => {
  const app = projectOf('own', '10.99.0.1:5000/unpublished')
  edit(app, 'one')
  assert.match(await app.run('compose pull'), /skipped, since it is built/)
  await app.run('compose up')
  edit(app, 'two')
  assert.match(await app.run('compose up --no-build'), /is up, without a build of \S+unpublished/)
  await app.run('compose up')
  assert.equal(await versionOf(app), 'two')
  assert.match(await app.run('compose up'), /is up to date/)
  await app.run('compose down')
  edit(app, 'three')
  await app.run('compose up')
  assert.equal(await versionOf(app), 'three')
})

test('a stack is not up to date without a pushed image, or the changes of another service', async () => {
  const app = new LabProject(lab, 'partly')
  const save = (VERSION: string): void =>
    app.save({
      services: {
        web: { ...FAST, image: 'pushed' },
        worker: { ...FAST, image: 'local', pull_policy: 'never', environment: { VERSION } },
      },
    })
  const build = async (image: string, text: string): Promise<void> => {
    edit(app, text)
    await app.run(`build -q -t ${image} .`)
    if (image === 'pushed') await app.run(`machine push --to unix://${lab.socket(1)} pushed`)
  }
  save('1')
  for (const image of ['pushed', 'local']) await build(image, 'one')
  await app.run('up -q')
  assert.match(await app.run('up -q web'), /is up to date/)
  save('2')
  for (const words of ['up -q web', 'up -q --no-recreate'])
    assert.match(await app.run(words), /is up, without the changes of partly_worker/)
  await app.run('up -q')

  await build('pushed', 'two')
  assert.match(await app.run('up -q'), /up --pull[^]*is up, without the new image pushed/)
  await app.run('up -q --pull')
  assert.equal(await versionOf(app), 'two')
  await build('local', 'two')
  assert.match(await app.run('up -q'), /--force-recreate[^]*is up, without the new image local/)
  await app.run('up -q --force-recreate worker')
  assert.match(await app.run('up -q'), /is up to date/)
})
