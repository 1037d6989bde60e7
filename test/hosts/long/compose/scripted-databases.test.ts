/** Database servers that a script starts, so that no command names them. */
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { LabProject, SLEEPER } from '../../../support/lab-project.ts'
import { Lab } from '../../../support/lab.ts'

const DATA = '/var/lib/postgresql/data'
const REFUSAL = /already runs PostgreSQL on the files in/
const DOCKERFILE = `FROM busybox
RUN echo 'httpd -f -p 5432; true' >/bin/postgres && echo 'exec sh /bin/postgres' >/start
CMD ["sh", "/start"]`

let lab: Lab
let project: LabProject
before(async () => {
  lab = await Lab.up('shoalscripted', 1)
  await lab.form(1, 1)
  project = new LabProject(lab, 'shop')
})
after(async () => dispose(lab))

test('a node refuses a second server that a script starts, and admits a client', async () => {
  project.save(DOCKERFILE, 'Dockerfile')
  await project.run('build -q -t vendor/postgresql -t custom .')
  const db = (image: string, volume: string) => ({
    ...{ ...SLEEPER, command: undefined, image, volumes: [`${volume}:${DATA}`] },
    healthcheck: { test: 'pidof httpd', interval: '1s' },
  })
  const services = { known: db('vendor/postgresql', 'known'), custom: db('custom', 'custom') }
  project.save({ services, volumes: { known: {}, custom: {} } })
  await project.run('up -q')
  const second = async (volume: string, words: string, status: number): Promise<string> =>
    project.run(`run --rm -d -v shop_${volume}:${DATA} ${words}`, status)
  assert.match(await second('known', 'vendor/postgresql', 125), REFUSAL)
  assert.match(await second('custom', 'vendor/postgresql', 125), REFUSAL)
  assert.match(await second('custom', 'custom', 125), REFUSAL)
  await second('known', 'vendor/postgresql true', 0)
  await second('custom', 'custom true', 0)
})
