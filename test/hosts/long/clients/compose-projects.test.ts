/** Five small projects, each brought up, used, changed, scaled and taken down by today's Compose. */
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { ComposeProject } from '../../../support/compose-project.ts'
import { unpackCurrentDocker } from '../../../support/current-docker.ts'
import { Lab } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const SOON_MS = 20_000
await unpackCurrentDocker()
let lab: Lab
before(async () => {
  lab = await Lab.up('shoallongprojects', 1)
})
after(async () => {
  await lab[Symbol.asyncDispose]()
})

interface Project {
  /** The service in the middle of it; the project has its name unless given. */
  readonly service: string
  readonly name?: string
  /** A file that the service's containers have, and its content. */
  readonly file: string
  readonly content: string
  readonly log: string
  /** Where files can be put, and where the watched ones arrive. */
  readonly writable: string
  readonly synced: string
}
const PROJECTS: readonly Project[] = [
  { service: 'web', file: '/site/index.html', content: 'a page', log: '', writable: '/tmp', synced: '/site/source' },
  {
    service: 'database',
    file: '/run/secrets/rows',
    content: 'two rows',
    log: 'ready',
    writable: '/data',
    synced: '/migrations',
  },
  {
    service: 'cache',
    file: '/proc/mounts',
    content: 'tmpfs /cache tmpfs',
    log: 'ready',
    writable: '/cache',
    synced: '/cache/source',
  },
  { service: 'worker', file: '/etc/hostname', content: '', log: 'mails', writable: '/tmp', synced: '/source' },
  {
    name: 'job',
    service: 'report',
    file: '/data/report',
    content: 'imported',
    log: 'imported',
    writable: '/tmp',
    synced: '/source',
  },
]

for (const { service, name = service, file, content, log, writable, synced } of PROJECTS)
  test(`today's Compose works with a project of a ${name}`, async t => {
    const project = new ComposeProject(lab, join('test/hosts/long/clients/current-clients', name))
    const inside = async (...args: readonly string[]): Promise<string> => project.ok('exec', '-T', service, ...args)
    t.after(async () => project.ok('down', '-v'))
    await project.ok('up', '-d', '--wait')
    assert.ok((await inside('cat', file)).includes(content))
    assert.ok((await project.ok('run', '--rm', '-T', service, 'cat', file)).includes(content))
    await project.ok('cp', join(project.folder, 'compose.yaml'), `${service}:${writable}/copy`)
    assert.match(await inside('cat', `${writable}/copy`), /^services:/)
    await project.during(['logs', '-f', service], async output => {
      await eventually('the log', SOON_MS, async () => output().includes(log) || undefined)
    })
    await project.during(['watch', '--no-up', service], async output => {
      await eventually('the watch', SOON_MS, async () => output().includes('Watch enabled') || undefined)
      writeFileSync(join(project.folder, 'source/second'), 'new')
      await eventually(
        'the file',
        SOON_MS,
        async () => (await inside('cat', `${synced}/second`)) === 'new' || undefined,
      )
    })
    await project.ok('up', '-d', '--wait', '--scale', `${service}=3`)
    assert.equal((await project.ok('ps', '-q', service)).split('\n').length, 3)
    await project.ok('down', '-v')
    assert.deepEqual([await lab.ok(1, 'ps', '-aq'), await lab.ok(1, 'volume', 'ls', '-q')], ['', ''])
  })
