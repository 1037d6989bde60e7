/** What Compose's users type from day to day, on two nodes. The tests build on each other. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { AppRegistry } from '../../../support/app-registry.ts'
import { dispose } from '../../../support/dispose.ts'
import { LabProject, SLEEPER } from '../../../support/lab-project.ts'
import { Lab } from '../../../support/lab.ts'

const FAST = { ...SLEEPER, stop_grace_period: '1s', deploy: { update_config: { monitor: '1s' } } }
const note = (text: string): string[] => ['sh', '-c', `echo ${text} >>/data/log`]
const SERVICES = {
  db: { ...FAST, container_name: 'shop-postgres', volumes: ['rows:/rows'] },
  web: {
    ...FAST,
    depends_on: ['db'],
    command: 'httpd -f',
    ports: ['8080:80'],
    volumes: ['data:/data'],
    pre_start: [{ command: note('first') }, { command: note('second') }],
  },
  worker: { ...FAST, command: ['sh', '-c', 'echo working; exec sleep 900'] },
}

let lab: Lab
let shop: LabProject
before(async () => {
  lab = await Lab.up('shoalhabits', 2, { flags: AppRegistry.flags(1) })
  await lab.form(2, 1)
  shop = new LabProject(lab, 'shop')
  shop.save({ services: SERVICES, volumes: { rows: {}, data: {} } })
})
after(async () => dispose(lab))

const running = async (): Promise<string> =>
  (await shop.run("compose ps --status running --format '{{.Service}}'")).replaceAll('\n', ' ')

test('run works before the first up, starts no server, and leaves its data for that', async () => {
  await shop.run("compose run --rm db sh -c 'echo prepared >/rows/setup'")
  assert.equal(await running(), '')
  assert.match(await shop.run('compose ps -a'), /shop_db\.1 .* Stopped/)
  assert.match(await shop.run('start shop-postgres', 1), /shoal compose -p shop start shop_db/)
  await shop.run('compose up -d')
  assert.equal(await shop.run('compose exec -T db cat /rows/setup'), 'prepared')
})

test('the steps of pre_start run once and in order, before their service', async () => {
  await shop.run('compose up --wait --wait-timeout 120')
  assert.equal(await shop.run('compose exec web cat /data/log'), 'first\nsecond')
  assert.match(await shop.run('service ls'), /shop_web-pre-start-2 .* \(completed\)/)
})

test('stop and start keep the order of depends_on, the data and the replica count, and repeat no job', async () => {
  await shop.run('compose scale worker=2')
  assert.match(await shop.run('compose stop'), /Stopping service shop_web[^]*Stopping service shop_db/)
  assert.equal(await running(), '')
  assert.match(await shop.run('status'), /No troubles/)
  await shop.run('compose start web')
  assert.equal(await running(), 'db web')
  await shop.run('compose start')
  assert.equal(await running(), 'db web worker worker')
  assert.equal(await shop.run('compose exec web cat /data/log'), 'first\nsecond')
})

test('cp, port and top reach a service on any node', async () => {
  shop.save('text', 'in.txt')
  await shop.run('compose cp in.txt worker:/tmp/')
  await shop.run('compose cp --index 2 worker:/tmp/in.txt out.txt')
  assert.equal(readFileSync(join(shop.folder, 'out.txt'), 'utf8'), 'text')
  assert.equal(await shop.run('compose port web 80'), '0.0.0.0:8080')
  assert.match(await shop.run('compose top db'), /sleep 900/)
})

test('a printed name works in the next command, or leads to one that takes it', async () => {
  assert.match(await shop.run('logs shop_worker'), /working/)
  assert.equal(await shop.run('exec shop_db cat /rows/setup'), 'prepared')
  assert.equal(await shop.run('exec shop-postgres cat /rows/setup'), 'prepared')
  assert.match(await shop.run('restart shop_worker', 1), /shoal service restart shop_worker/)
  assert.match(await shop.run('service logs worker', 1), /Did you mean the service shop_worker\?/)
  assert.match(await shop.run('service update -d --publish-rm 8080 shop_web'), /8080 matches nothing/)
  const before = await shop.run('compose ps -q worker')
  await shop.run('service restart -q shop_worker')
  for (const id of (await shop.run('compose ps -q worker')).split('\n')) assert(!before.includes(id))
})

test('down and rm remove only the named or stopped services, and up brings them back with their data', async () => {
  await shop.run('compose down worker')
  await shop.run('compose kill db')
  assert.match(await shop.run('compose rm -f'), /^Removing service shop_db$/)
  assert.equal(await running(), 'web')
  await shop.run('compose up --scale worker=3')
  assert.equal(await running(), 'db web worker worker worker')
  assert.equal(await shop.run('compose exec db cat /rows/setup'), 'prepared')
})

test('node drain returns once the tasks and their data have left', async () => {
  const node = await shop.run("compose ps --format '{{.Node}}' db")
  await shop.run(`node drain ${node}`)
  assert(!(await shop.run("compose ps --format '{{.Node}}'")).includes(node))
  const elsewhere = await lab.shoal(1, 'volume', 'rm', '-f', 'shop_rows')
  assert.match(elsewhere.stderr, node === 'h1' ? /was not removed: it is on h2/ : /in use/)
  await shop.run(`node update --availability active ${node}`)
  await shop.run('compose down -v')
})

test('up --no-deps waits for no service that it leaves out', async () => {
  const part = new LabProject(lab, 'part')
  const image = { ...FAST, pull_policy: undefined }
  part.save({ services: { db: image, web: { ...image, depends_on: ['db'] } } })
  assert.match(await part.run('compose up --no-deps --pull never web'), /part is up/)
})

test('a step of pre_start with its own image runs again, and first, when its service is recreated', async () => {
  const app = new LabProject(lab, 'steps')
  const save = (release: string): void => {
    const command = ['sh', '-c', `echo ${release} >>/data/log; exec sleep 900`]
    const pre_start = [{ image: 'busybox:latest', command: note('step') }]
    app.save({ services: { web: { ...FAST, command, volumes: ['data:/data'], pre_start } }, volumes: { data: {} } })
  }
  for (const release of ['one', 'two']) {
    save(release)
    await app.run('up')
    assert.match(await app.run('up'), /is up to date/)
  }
  assert.equal(await app.run('compose exec web cat /data/log'), 'step\none\nstep\ntwo')
})

test('after pull, run has the new image while the old one serves, and so has the exec after up -d', async () => {
  await using registry = await AppRegistry.start(lab, 1)
  const app = new LabProject(lab, 'app')
  const publish = async (version: string): Promise<string> => {
    const image = await registry.publish(version, 32)
    const latest = image.replace(/\w+$/, 'latest')
    for (const words of [`pull ${image}`, `tag ${image} ${latest}`, `push ${latest}`]) await app.run(words)
    return latest
  }
  app.save({ services: { web: { ...FAST, image: await publish('one'), pull_policy: undefined } } })
  await app.run('compose pull')
  await app.run('compose up')
  await publish('two')
  assert.match(await app.run('compose up'), /is up to date/)
  assert.match(await app.run('compose pull'), /the next shoal up deploys/)
  assert.match(await app.run('compose run web cat /www/index.html'), /^two$/m)
  assert.equal(await app.run('compose exec web cat /www/index.html'), 'one')
  await app.run('compose up -d')
  assert.equal(await app.run('compose exec web cat /www/index.html'), 'two')
})

test('run --build has the edited code while the old one serves', async () => {
  const app = new LabProject(lab, 'built')
  app.save({ services: { web: { ...FAST, image: undefined, pull_policy: undefined, build: '.' } } })
  app.save('FROM busybox\nRUN echo one >/version', 'Dockerfile')
  await app.run('compose up')
  app.save('FROM busybox\nRUN echo two >/version', 'Dockerfile')
  assert.match(await app.run('compose run web cat /version'), /^one$/m)
  assert.match(await app.run('compose run --build web cat /version'), /the new image of web[^]*\ntwo$/)
  assert.equal(await app.run('compose exec web cat /version'), 'one')
})
