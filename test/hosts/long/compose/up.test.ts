/** `shoal up` from a computer with only `shoal` and `ssh`, to one host. The tests of a folder build on each other. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { AcmeServer } from '../../../support/acme-server.ts'
import { dispose } from '../../../support/dispose.ts'
import { LabSshd } from '../../../support/lab-sshd.ts'
import { CURL, Lab, run } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'
import { Developer, DOCKERFILE, type Folder } from './up/developer.ts'

const compose = (port: number, more = ''): string => `services:
  web:
    build: .
    init: true
    ports: ["${port}:80"]
    deploy: { update_config: { monitor: 2s }, rollback_config: { monitor: 1s }, restart_policy: { delay: 1s } }
${more}`
const database = (volume: string): string => `  db:
    image: busybox
    init: true
    command: [sleep, "9999"]
    volumes: ["${volume}:/data"]
volumes: { ${volume}: {} }
`
const JOB = '  migrate: { image: busybox, command: ["true"], deploy: { mode: replicated-job } }\n'

let lab: Lab
let sshd: LabSshd
let authority: AcmeServer
let developer: Developer
let shop: Folder
before(async () => {
  authority = await AcmeServer.create()
  Object.assign(process.env, authority.environment)
  lab = await Lab.up('shoalup', 1)
  await Promise.all([lab.form(1, 1), authority.start(lab, 1)])
  sshd = await LabSshd.start(lab, 1)
  developer = await Developer.at(lab, sshd)
  shop = developer.folder('My Shop', {
    'compose.yaml': compose(8080, JOB + database('data')),
    'compose.override.yaml': 'services: { web: { environment: { THEME: "${THEME}" } } }',
    '.env': '\uFEFFTHEME=green\r\n',
    Dockerfile: DOCKERFILE,
    version: 'v1',
  })
})
after(async () => {
  sshd[Symbol.dispose]()
  await dispose(authority, lab)
})

const tasks = async (stack: string): Promise<string> => lab.ok(1, 'stack', 'ps', '-q', stack)
const history = async (stack: string): Promise<string> =>
  (await lab.shoal(1, 'stack', 'history', '--format', '{{json .}}', stack)).stdout

test('a folder becomes a stack on the only known cluster, and its address is printed', async t => {
  const said = await shop.shoal(0, 'up')
  t.diagnostic(said)
  assert.match(said, /^Deploying compose.yaml and compose.override.yaml as the stack myshop to swarm \(ssh:/)
  assert.match(said, /^\+ service myshop_web/m)
  assert.match(said, /myshop is up \(revision 1\)\n {2}myshop_web {2}http:\/\/10\.99\.0\.1:8080\/$/m)
  assert.equal(await lab.fetch(1, 8080), 'v1')
  assert.equal(await lab.ok(1, 'exec', 'myshop_web.1', 'sh', '-c', 'echo $THEME'), 'green')
  await lab.ok(1, 'exec', 'myshop_db.1', 'sh', '-c', 'echo kept >/data/file')
})

test('with nothing changed but a README, one login replaces no task, runs no job and writes no revision', async t => {
  shop.save({ 'README.md': 'news' })
  const [ids, logins, beganMs] = [await tasks('myshop'), developer.logins().length, performance.now()]
  const said = await shop.shoal(0, 'up')
  t.diagnostic(`${Math.round(performance.now() - beganMs)} ms\n${said}`)
  assert.match(said, /myshop is up to date \(revision 1\)/)
  assert.deepEqual([await tasks('myshop'), developer.logins().length], [ids, logins + 1])
  assert.equal((await history('myshop')).trim().split('\n').length, 1)
})

test('a version that crashes is rolled back with its reason and last lines, and the next one is deployed', async t => {
  shop.save({ version: 'broken v2' })
  const said = await shop.shoal(1, 'up')
  t.diagnostic(said)
  assert.match(said, /myshop_web failed to start: .*exit \(1\)[^]*Last log lines:\n {2}broken v2/)
  assert.match(said, /has failed, and was rolled back to revision 1\.\n$/)
  assert.equal(await lab.fetch(1, 8080), 'v1')
  shop.save({ version: 'v3' })
  await shop.shoal(2, 'up', '--dry-run')
  assert.equal(await lab.fetch(1, 8080), 'v1')
  await shop.shoal(0, 'up')
  assert.equal(await lab.fetch(1, 8080), 'v3')
})

test('after a rollback by hand, the folder is deployed again', async () => {
  await shop.shoal(0, '--context', 'swarm', 'stack', 'rollback', '--detach=false', 'myshop')
  await developer.sees(8080, 'v1')
  await shop.shoal(0, 'up')
  assert.equal(await lab.fetch(1, 8080), 'v3')
})

test('a service is parted from its data, or removed, only on request', async () => {
  const ids = await tasks('myshop')
  shop.save({ 'compose.yaml': compose(8080, JOB + database('other')) })
  assert.match(await shop.shoal(1, 'up'), /myshop_db would no longer have myshop_data at \/data[^]*add --yes/)
  shop.save({ 'compose.yaml': compose(8080, JOB) })
  assert.match(await shop.shoal(0, 'up'), /left running: myshop_db\. --prune/)
  assert.match(await shop.shoal(1, 'up', '--prune'), /myshop_db would no longer have myshop_data/)
  assert.equal(await tasks('myshop'), ids)
  assert.match(await shop.shoal(0, 'up', '--prune', '--yes'), /^- service myshop_db/m)
  shop.save({ 'compose.yaml': compose(8080, database('data')) })
  await shop.shoal(0, 'up', '--prune')
  assert.equal(await lab.ok(1, 'exec', 'myshop_db.1', 'cat', '/data/file'), 'kept')
  shop.save({ 'compose.yaml': compose(8080, database('data').replace('db:', 'database:')) })
  assert.doesNotMatch(await shop.shoal(0, 'up', '--prune'), /left behind/)
  assert.equal(await lab.ok(1, 'exec', 'myshop_database.1', 'cat', '/data/file'), 'kept')
})

test("another project in a folder of the same name does not take the stack's place unasked", async () => {
  const other = developer.folder('other/myshop', { 'compose.yaml': 'services: { cache: { image: busybox } }' })
  assert.match(await other.shoal(1, 'up', '--prune'), /it may be another project's/)
})

test('down on a terminal asks first, and names the command that removes a stack', async () => {
  const own = ['--exec-root', join(lab.folder, 'h1/exec'), '--data-root', join(lab.folder, 'h1/data')]
  const line = ['deploy/bin/shoal', 'down', ...own, '--pidfile', join(lab.folder, 'h1/shoal.pid')].join(' ')
  const { stdout } = await run('script', ['-qec', line, '/dev/null'], { input: 'n\n' })
  assert.match(stdout, /shoal stack rm NAME[^]*nothing was stopped[^]*shoal down --force/)
  assert.equal(await lab.fetch(1, 8080), 'v3')
})

test('a first deployment that fails keeps its services and their data', async () => {
  const files = { 'docker-compose.yml': compose(8081, database('data')), Dockerfile: DOCKERFILE, version: 'broken' }
  const first = developer.folder('first', files)
  assert.match(await first.shoal(1, 'up'), /no earlier version that ran\. Its services and their data are kept/)
  await eventually('the database runs', 60_000, async () => lab.ok(1, 'exec', 'first_db.1', 'touch', '/data/file'))
  first.save({ version: 'broken again' })
  assert.match(await first.shoal(1, 'up'), /no earlier version that ran/)
  first.save({ version: 'good' })
  await first.shoal(0, 'up')
  await lab.ok(1, 'exec', 'first_db.1', 'cat', '/data/file')
})

test('a job that has failed for a cause outside the folder is run again by the next command', async () => {
  const job =
    '{ image: busybox, command: [test, -e, /data/ready], volumes: ["gate:/data"], ' +
    'deploy: { mode: replicated-job, restart_policy: { condition: none } } }'
  const gated = developer.folder('gated', { 'compose.yaml': `services: { check: ${job} }\nvolumes: { gate: {} }` })
  assert.match(await gated.shoal(1, 'up'), /no earlier version that ran/)
  await lab.ok(1, 'run', '--rm', '-v', 'gated_gate:/data', 'busybox', 'touch', '/data/ready')
  assert.match(await gated.shoal(0, 'up'), /Trying revision 1 again[^]*gated is up \(revision 2\)/)
})

test('a lone Dockerfile gets the port of EXPOSE, then a host name under HTTPS, which it keeps', async t => {
  const lone = developer.folder('lone', { Dockerfile: DOCKERFILE, version: 'one' })
  const [, port] = /lone_web {2}http:\/\/10\.99\.0\.1:(\d+)\//.exec(await lone.shoal(0, 'up')) ?? []
  assert.equal(await lab.fetch(1, Number(port)), 'one')
  assert.match(await lone.shoal(1, 'up', '--host', 'lone.example.com'), /is off\.\n.*--acme-directory letsencrypt/)
  lone.save({ version: 'two' })
  const said = await lone.shoal(0, 'up', '--host', 'Lone.example.com', '--acme-directory', authority.directory)
  t.diagnostic(said)
  assert.match(said, /lone_web {2}https:\/\/lone\.example\.com\//)
  const curl = [...CURL, '--cacert', authority.rootPath, '--resolve', 'lone.example.com:443:10.99.0.1']
  await eventually('the page', 60_000, async () =>
    (await lab.lab('client', ...curl, 'https://lone.example.com/')).stdout === 'two' ? true : undefined,
  )
  assert.match(await lone.shoal(0, 'up'), /is up to date[^]*https:\/\/lone\.example\.com\/\n/)
})

test("the data in an image's own volume outlasts an update", async () => {
  const notes = developer.folder('notes', { Dockerfile: `${DOCKERFILE}VOLUME /notes\n`, version: 'one' })
  assert.match(await notes.shoal(0, 'up'), /volume notes_web-notes-\w+ starts empty/)
  await notes.shoal(0, 'compose', 'exec', 'web', 'touch', '/notes/first')
  notes.save({ version: 'two' })
  await notes.shoal(0, 'up')
  assert.equal(await notes.shoal(0, 'compose', 'exec', 'web', 'ls', '/notes'), 'first\n')
})

test('a short migration runs again when it changes, and a rollback after its failure finishes', async () => {
  const file = (command: string): string => `services:
  migrate: { image: busybox, command: [sh, -c, "${command}"], restart: "no" }
  app:
    image: busybox
    init: true
    command: [sleep, "600"]
    environment: { GREETING: "Hello {{ name }}" }
    depends_on: { migrate: { condition: service_completed_successfully } }
`
  const migrating = developer.folder('migrating', { 'compose.yaml': file('echo 1') })
  await migrating.shoal(0, 'up')
  assert.equal(await lab.ok(1, 'exec', 'migrating_app.1', 'sh', '-c', 'echo $GREETING'), 'Hello {{ name }}')
  migrating.save({ 'compose.yaml': file('echo 2') })
  await migrating.shoal(0, 'up')
  migrating.save({ 'compose.yaml': file('exit 1') })
  assert.match(await migrating.shoal(1, 'up'), /was rolled back to revision 2/)
})

test('after a change of a shared variable, an application starts only when its new database is healthy', async () => {
  const base = 'image: busybox, init: true, restart: always, stop_grace_period: 1s, env_file: [.env]'
  const file = `services:
  db:
    { ${base}, volumes: ["data:/data"],
      command: [sh, -c, "echo $$RELEASE >/data/index.html; sleep 2; exec httpd -f -p 5432 -h /data"],
      healthcheck: { test: "wget -qO- 127.0.0.1:5432", interval: 1s, start_period: 30s } }
  app:
    { ${base}, depends_on: { db: { condition: service_healthy } },
      command: [sh, -c, "wget -qO /found db:5432 && exec sleep 600"] }
volumes: { data: {} }
`
  const sharing = developer.folder('sharing', { 'compose.yaml': file })
  for (const release of ['1', '2']) {
    sharing.save({ '.env': `RELEASE=${release}\n` })
    await sharing.shoal(0, 'up')
    assert.equal(await sharing.shoal(0, 'compose', 'exec', 'app', 'cat', '/found'), `${release}\n`)
  }
  assert.doesNotMatch(await lab.ok(1, 'service', 'ps', 'sharing_app'), /Failed/)
})

test('the output of a failing health check is shown, and the remedy for a port that is taken', async () => {
  const check = 'healthcheck: { test: "echo port closed; false", interval: 100ms, retries: 1 }'
  const web = (keys: string): string => `services: { web: { image: busybox, init: true, command: sleep 900, ${keys} } }`
  const sick = developer.folder('sick', { 'compose.yaml': web(`restart: "no", ${check}`) })
  assert.match(await sick.shoal(1, 'up'), /Its health check printed:\n {2}port closed/)
  sick.save({ 'compose.yaml': web('ports: ["8080:80"]') })
  assert.match(await sick.shoal(1, 'up'), /already in use by service 'myshop_web'.*\nmyshop_web is not in the stack/)
})

test('stack deploy --build finds its file, and needs neither an image name nor a registry', async () => {
  const plain = developer.folder('plain', { 'compose.yml': compose(8082), Dockerfile: DOCKERFILE, version: 'one' })
  for (const version of ['one', 'two']) {
    plain.save({ version })
    await plain.shoal(0, '--context', 'swarm', 'stack', 'deploy', '--build', '--detach=false', 'plain')
    assert.equal(await lab.fetch(1, 8082), version)
  }
})
