/** One thin path through each feature that has no other end-to-end test, on a cluster of a manager and a worker. */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { AppRegistry } from '../../support/app-registry.ts'
import { listener, WebReceiver } from '../../support/channel-servers.ts'
import { shoalOk } from '../../support/dashboard-lab.ts'
import { dispose } from '../../support/dispose.ts'
import { GitServer, labCertificate } from '../../support/git-server.ts'
import { LabProject, SLEEPER } from '../../support/lab-project.ts'
import { CURL, Lab, run } from '../../support/lab.ts'
import { ProjectFolder } from '../../support/project-folder.ts'
import { SmallDisk } from '../../support/small-disk.ts'
import { eventually } from '../../support/until.ts'

const [MANAGER, WORKER] = [1, 2]
const WAIT_MS = 90_000
const POLL_MS = 300
const LAYER_BYTES = 2 ** 20
const DASHBOARD = '10.99.0.1:7443'
let lab: Lab
let disk: SmallDisk
let registry: AppRegistry
let webhook: WebReceiver
let dashboardCert: string

before(async () => {
  lab = await Lab.up('shoalfeatures', 0, { idleHosts: 2, images: false })
  disk = await SmallDisk.mount(lab, WORKER, 300)
  const [cert, key] = labCertificate(lab.folder, ['10.99.0.1'])
  dashboardCert = cert
  const flags = AppRegistry.flags(MANAGER)
  const dashboard = ['--dashboard', `tcp://${DASHBOARD}`, '--dashboard-cert', cert, '--dashboard-key', key]
  await Promise.all([lab.start(MANAGER, ...flags, ...dashboard), lab.start(WORKER, ...flags)])
  await Promise.all([lab.form(2, 1), lab.importBusybox([MANAGER, WORKER])])
  registry = await AppRegistry.start(lab, MANAGER)
  webhook = new WebReceiver(await listener(lab))
  await shoal('alert', 'add', 'hook', `http://${webhook.place}/hook`)
  // An alert takes a while to fire, so its cause starts here and its test is the last.
  await create('crasher', MANAGER, '--restart-delay', '1s', '--restart-max-attempts', '3', 'busybox', 'false')
  const serve = 'echo $GREETING >/tmp/index.html; exec httpd -f -h /tmp'
  await create('web', WORKER, '--env', 'GREETING=hello', 'busybox', 'sh', '-c', serve)
  await containerOf('web', WORKER)
})
after(async () => dispose(webhook, registry, lab))

const shoal = (...args: readonly string[]): Promise<string> => shoalOk(lab, MANAGER, ...args)

async function waitFor(what: string, condition: () => Promise<boolean>): Promise<void> {
  await eventually(what, WAIT_MS, async () => (await condition()) || undefined, POLL_MS)
}

async function create(service: string, host: number, ...args: readonly string[]): Promise<void> {
  const flags = ['-d', '--init', '--name', service, '--constraint', `node.hostname==h${host}`]
  await lab.ok(MANAGER, 'service', 'create', ...flags, ...args)
}

const listContainers = (service: string, host: number, ...flags: readonly string[]): Promise<string> =>
  lab.ok(host, 'ps', '-q', '-f', `name=^${service}\\.`, ...flags)

const containerOf = (service: string, host: number): Promise<string> =>
  eventually(`${service} runs`, WAIT_MS, async () => (await listContainers(service, host)) || undefined, POLL_MS)

/** Waits until a command prints this text in the service's task on the worker. */
const waitForOutput = (service: string, command: string, text: string): Promise<void> =>
  waitFor(`${command} prints ${text} in ${service}`, async () => {
    return (await lab.ok(WORKER, 'exec', await containerOf(service, WORKER), 'sh', '-c', command)) === text
  })

const waitForRemoval = (service: string): Promise<void> =>
  waitFor(`${service} has no container`, async () => (await listContainers(service, WORKER, '-a')) === '')

const composeFile = (version: string): string => `services:
  app:
    image: busybox
    init: true
    command: [sleep, "900"]
    environment: { VERSION: ${version} }
    deploy: { update_config: { monitor: 100ms }, placement: { constraints: [node.role==worker] } }
`

test("a viewer's token reads but does not write, until it is revoked", async () => {
  const token = await shoal('token', 'create', 'reader', '--role', 'viewer')
  const curl = ['curl', '-s', '-o', '/dev/null', '-w', '%{http_code}', '--cacert', dashboardCert]
  const statusOf = async (method: string): Promise<string> =>
    (await lab.lab('client', ...curl, '--oauth2-bearer', token, '-X', method, `https://${DASHBOARD}/services/web`))
      .stdout
  await waitFor('the token is accepted', async () => (await statusOf('GET')) === '200')
  assert.equal(await statusOf('DELETE'), '403')
  await shoal('token', 'rm', 'reader')
  await waitFor('the token is refused', async () => (await statusOf('GET')) === '401')
})

test("a one-off task has its service's environment, and returns its output and exit status", async () => {
  const { status, stdout, stderr } = await lab.shoal(
    MANAGER,
    'task',
    'run',
    'web',
    'sh',
    '-c',
    'echo $GREETING; exit 7',
  )
  assert.deepEqual({ status, stdout }, { status: 7, stdout: 'hello\n' }, stderr)
})

test('a local port is forwarded to an unpublished port of a task on the worker', async t => {
  const command = [
    'deploy/bin/shoal',
    '-H',
    `unix://${lab.socket(MANAGER)}`,
    'service',
    'port-forward',
    'web',
    '8080:80',
  ]
  const forward = spawn('ip', ['netns', 'exec', `${lab.name}-lan`, ...command], { stdio: 'ignore' })
  t.after(() => forward.kill())
  await waitFor(
    'the task answers',
    async () => (await lab.lab('client', ...CURL, '127.0.0.1:8080')).stdout === 'hello\n',
  )
})

test('the logs of a removed service can be searched', async () => {
  await create('talker', WORKER, 'busybox', 'sh', '-c', 'echo hay; echo needle; echo yes >/tmp/done; exec sleep 900')
  await waitForOutput('talker', 'cat /tmp/done', 'yes')
  await lab.ok(MANAGER, 'service', 'rm', 'talker')
  await waitForRemoval('talker')
  const search = ['service', 'logs', '--raw', '--grep', 'need', 'talker']
  await waitFor('only the matching line is found', async () => (await shoal(...search)) === 'needle')
})

test('the worker runs an image that was pushed to the cluster', async () => {
  await lab.ok(MANAGER, 'import', '-c', 'ENV ORIGIN=pushed', join(lab.folder, 'busybox.tar'), 'own:1')
  await shoal('machine', 'push', '--to', `unix://${lab.socket(MANAGER)}`, 'own:1')
  await create('own', WORKER, 'own:1', 'sleep', '900')
  await waitForOutput('own', 'echo $ORIGIN', 'pushed')
})

test('the registry sends a layer once for two nodes', async () => {
  const image = await registry.publish('shared', LAYER_BYTES, { isCompressed: true })
  await create('first', MANAGER, image)
  await containerOf('first', MANAGER)
  const sentBefore = registry.sent().blobBytes
  assert.ok(sentBefore >= LAYER_BYTES)
  await create('second', WORKER, image)
  await containerOf('second', WORKER)
  assert.ok(registry.sent().blobBytes - sentBefore < LAYER_BYTES)
})

test('a service is updated when its tag moves in the registry', async () => {
  const image = await registry.publish('stable', 1)
  await create('updated', WORKER, '-l', 'shoal.update=digest', '-l', 'shoal.update.every=1s', image)
  await containerOf('updated', WORKER)
  await lab.ok(
    MANAGER,
    'import',
    '-c',
    'CMD sleep 900',
    '-c',
    'ENV VERSION=two',
    join(lab.folder, 'busybox.tar'),
    image,
  )
  await lab.ok(MANAGER, 'push', image)
  await waitForOutput('updated', 'echo $VERSION', 'two')
})

test('a preview runs beside its stack, and is removed without it', async () => {
  using project = new ProjectFolder({ 'compose.yaml': composeFile('main') })
  const up = ['up', '-f', join(project.path, 'compose.yaml'), '-p', 'shop']
  await shoal(...up)
  project.write({ 'compose.yaml': composeFile('branch') })
  await shoal(...up, '--preview', 'pr-1')
  await waitForOutput('shop-pr-1_app', 'echo $VERSION', 'branch')
  await shoal('stack', 'rm', '--preview', 'pr-1', 'shop')
  await waitForRemoval('shop-pr-1_app')
  await waitForOutput('shop_app', 'echo $VERSION', 'main')
})

test('a stack that follows a git branch gets each new commit', async () => {
  await using server = await GitServer.start(lab)
  const repository = server.create('site')
  repository.push('first', { 'compose.yaml': composeFile('one') })
  const follow = ['-H', `unix://${lab.socket(MANAGER)}`, 'stack', 'follow', '--interval', '1s']
  const login = ['-u', 'deploy', '--password-stdin', '--ca-cert', server.authority]
  const output = await run('deploy/bin/shoal', [...follow, ...login, 'site', repository.https], {
    input: server.password,
  })
  assert.equal(output.status, 0, output.stderr)
  await waitForOutput('site_app', 'echo $VERSION', 'one')
  repository.push('second', { 'compose.yaml': composeFile('two') })
  await waitForOutput('site_app', 'echo $VERSION', 'two')
  await shoal('stack', 'unfollow', '-f', 'site')
})

test('a backup of the cluster brings a removed stack back with its data', async () => {
  const app = new LabProject(lab, 'saved')
  app.save({
    services: { db: { ...SLEEPER, volumes: ['data:/d'], deploy: { update_config: { monitor: '100ms' } } } },
    volumes: { data: {} },
  })
  app.save(`RESTIC_REPOSITORY=${lab.folder}/repository\nRESTIC_PASSWORD=x\n`, 'backups.env')
  await app.run('up')
  await app.run('exec saved_db.1 touch /d/rows')
  await app.run('backup enable backups.env')
  await app.run('exec saved_db.1 rm /d/rows')
  await app.run('stack rm saved')
  const id = await app.run("backup ls --format '{{.ID}}'")
  await app.run(`backup restore --stack saved --backup ${id} --yes`)
  assert.equal(await app.run('exec saved_db.1 ls /d'), 'rows')
})

test("a filling disk loses the image of a removed service, and keeps the user's own", async () => {
  const imported = await lab.ok(WORKER, 'import', '-c', 'ENV ORIGIN=user', join(lab.folder, 'busybox.tar'), 'unused')
  await create('old', WORKER, await registry.publish('old', LAYER_BYTES))
  const pulled = await lab.ok(WORKER, 'inspect', '-f', '{{.Image}}', await containerOf('old', WORKER))
  await lab.ok(MANAGER, 'service', 'rm', 'old')
  await waitForRemoval('old')
  const has = async (id: string): Promise<boolean> => (await lab.ok(WORKER, 'images', '-aq', '--no-trunc')).includes(id)
  assert.ok(await has(pulled))
  await disk.fillTo(85)
  await waitFor('the pulled image is removed', async () => !(await has(pulled)))
  assert.ok(await has(imported))
})

test('a service that keeps crashing is reported to a webhook', async () => {
  await waitFor('the alert arrives', async () =>
    webhook.bodies().some(({ data }) => data.alerts.some(({ title }) => title.includes('crasher'))),
  )
})
