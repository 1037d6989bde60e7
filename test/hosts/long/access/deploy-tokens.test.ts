/** A CI job deploys with a token, through the ingress of a worker, beside a stack that is none of its business. */
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import type { AuditEntry } from '../../../../src/api/dashboard/access.ts'
import { CURRENT_DOCKER, unpackCurrentDocker } from '../../../support/current-docker.ts'
import { shoalOk } from '../../../support/dashboard-lab.ts'
import { dispose } from '../../../support/dispose.ts'
import { Lab, run } from '../../../support/lab.ts'
import { ProjectFolder } from '../../../support/project-folder.ts'
import { eventually } from '../../../support/until.ts'
import { HOST, Job, ORIGIN, SHOAL } from './tokens/job.ts'

const QUICK = 'init: true, stop_grace_period: 0s, deploy: { update_config: { monitor: 1s } }'
const SERVE = 'command: [httpd, -f, -h, /www]'
const project = new ProjectFolder({
  'compose.yaml': `services:
  web: { build: ., ${SERVE}, ${QUICK}, ports: ["8080:80"], volumes: ["./pages:/www/pages:ro"], secrets: [key] }
  db: { image: busybox, command: [sleep, "600"], ${QUICK}, volumes: ["data:/data"] }
volumes: { data: {} }
secrets: { key: { file: ./key } }
`,
  'compose.preview.yaml': 'secrets: { key: { file: ./key } }',
  Dockerfile: 'FROM busybox\nCOPY version /www/index.html\n',
  'pages/a': 'page',
  key: 'value',
  version: 'one',
  'bank.yaml': `services: { vault: { image: busybox, command: [sh, -c, "echo hunter2; sleep 600"], ${QUICK},
  environment: { KEY: hunter2 }, configs: [conf] } }
configs: { conf: { content: hunter2 } }`,
  'plain.yaml': `services: { web: { image: busybox, command: [sleep, "600"], ${QUICK}, secrets: [key] } }
secrets: { key: { file: ./key } }`,
  'bind.yaml': `services: { web: { image: busybox, volumes: ["/:/host"], ports: ["22:22"] } }`,
})
let lab: Lab
let job: Job
let token: string
before(async () => {
  ;[lab] = await Promise.all([Lab.up('shoaltokens', 2), unpackCurrentDocker()])
  await lab.form(2, 1)
  await admin('machine', 'push', '--to', `unix://${lab.socket(1)}`, 'busybox')
  await admin('stack', 'deploy', '--detach=false', '-c', `${project.path}/bank.yaml`, 'bank')
  job = await Job.at(lab, 2)
  token = await admin('token', 'create', 'ci', '--stack', 'shop, shop-*')
})
after(async () => {
  project[Symbol.dispose]()
  await dispose(lab)
})

const admin = (...words: readonly string[]): Promise<string> => shoalOk(lab, 1, ...words)
const shoal = (status: number, ...words: readonly string[]): Promise<string> =>
  job.run(status, [SHOAL, ...words], { SHOAL_TOKEN: `${token}\n` }, project.path)
const curl = (path: string, key = token): Promise<string> =>
  job.run(0, ['curl', '-s', '-w', ' %{http_code}', '--cacert', job.caPath, '--oauth2-bearer', key, ORIGIN + path])

test('shoal up builds, sends files, waits and rolls back with a token alone', async () => {
  assert.match(await shoal(0, 'up'), /to https:\/\/shoal\.example\.test\n[^]*shop is up/)
  assert.deepEqual([await lab.fetch(1, 8080), await lab.fetch(2, 8080, '/pages/a')], ['one', 'page'])
  project.write({ Dockerfile: 'FROM busybox\nENTRYPOINT ["sh", "-c", "echo crashed; exit 3"]\n' })
  assert.match(await shoal(1, 'up'), /crashed[^]*was rolled back to revision 1/)
  project.write({ Dockerfile: 'FROM busybox\nCOPY version /www/index.html\n' })
  assert.match(await shoal(0, 'up', '--preview', 'pr-1'), /shop-pr-1 is up/)
  await shoal(0, 'stack', 'rm', '--preview', 'pr-1', 'shop')
  assert.match(await shoal(0, 'stack', 'ps', 'shop'), /shop_db\.1 .* h\d +Running/)
  assert.match(await shoal(0, 'stack', 'logs', '--grep', 'crash', 'shop'), /crashed/)
  await shoal(0, 'service', 'scale', '-d', 'shop_web=2')
})

test('a job is told while no manager answers, and builds again when one does', async () => {
  await lab.lab('stop', '2')
  assert.match(await shoal(1, 'stack', 'ls'), /No manager answers at https:/)
  await lab.start(2)
  await eventually('the dashboard answers', 60_000, () => shoal(0, 'stack', 'ls'))
  project.write({ version: 'two' })
  assert.match(await shoal(0, 'up'), /shop is up/)
})

test('the stock docker CLI deploys and removes a stack with it', async () => {
  const words = [CURRENT_DOCKER.docker, '-H', `tcp://${HOST}:443`, '--tlsverify', '--tlscacert', job.caPath]
  const docker = (status: number, ...more: readonly string[]) =>
    job.run(status, [...words, ...more], { DOCKER_CUSTOM_HEADERS: `Authorization=Bearer ${token}` }, project.path)
  await docker(0, 'stack', 'deploy', '--detach=false', '-c', 'plain.yaml', 'shop-2')
  await docker(0, 'service', 'update', '-d', '--env-add', 'A=1', 'shop-2_web')
  assert.doesNotMatch(await docker(0, 'stack', 'ls'), /bank/)
  await docker(0, 'stack', 'ps', 'shop-2')
  assert.match(await docker(1, 'stack', 'deploy', '-c', 'bind.yaml', 'shop-2'), /not bind/)
  assert.match(await docker(125, 'run', 'busybox'), /needs the role admin; you have the role deployer/)
  await docker(0, 'stack', 'rm', 'shop-2')
})

test('nothing of another stack or of the hosts is read or changed', async () => {
  assert.match(
    await shoal(1, 'up', '-f', 'bind.yaml'),
    /^a deployer may not do this:\nbind.yaml:1:\d+: services.web.volumes: not bind.*\n.*web.ports: not 22/m,
  )
  assert.match(await shoal(1, 'up', '-p', 'bank', '-f', 'plain.yaml'), /no access to the stack bank/)
  await shoal(1, 'stack', 'rm', 'bank')
  const task = await admin('service', 'ps', '-q', 'bank_vault')
  const container = await admin('inspect', '-f', '{{.Status.ContainerStatus.ContainerID}}', task)
  const lists = ['/services', '/tasks', '/configs', '/secrets', '/networks', '/shoal/stacks', '/shoal/ingress', '/info']
  for (const path of lists) assert.match(await curl(path), /^(?![^]*(bank|hunter2|dashboard))[^]* 200$/, path)
  const objects = [
    ...['/services/bank_vault', '/services/bank_vault/logs?stdout=1', `/tasks/${task}`, `/tasks/${task}/logs?stdout=1`],
    ...['/configs/bank_conf', '/networks/bank_default', '/networks/host', `/containers/${container}/json`],
    ...['service=bank_vault', 'stack=bank', `task=${task}`].map(selector => `/shoal/logs?${selector}`),
    ...['/shoal/stacks/bank', '/shoal/stacks/bank/revisions', '/shoal/stacks/bank/diff'],
  ]
  for (const path of objects) assert.match(await curl(path), / 404$/, path)
  for (const path of ['/swarm', '/events', '/shoal/tokens', '/shoal/stacks/bank/file', '/volumes'])
    assert.match(await curl(path), / 403$/, path)
})

test('a deployer gets no backup outside a deployment, and none of another stack', async () => {
  assert.match(await shoal(1, 'backup', 'create', 'shop'), /a deployer gets a backup only before a deployment/)
  const body = JSON.stringify({ Stack: 'shop', WithStacks: ['bank'], BeforeDeployment: true })
  const post = ['curl', '-s', '--cacert', job.caPath, '--oauth2-bearer', token, '--json', body]
  assert.match(await job.run(0, [...post, `${ORIGIN}/shoal/cluster-backups/create`]), /no access to the stack bank/)
})

test('a deployer reads the running file, the image updates and the route checks of its own stack', async () => {
  assert.match(await shoal(0, 'stack', 'config', '--running', 'shop'), /running specs of the stack shop/)
  for (const service of ['shop_db', 'bank_vault'])
    await admin('service', 'update', '-d', '--label-add', 'shoal.update=notify', '--image', '127.0.0.1:9/app', service)
  assert.match(await shoal(0, 'service', 'updates'), /^(?![^]*bank)[^]*shop_db/)
  assert.match(await shoal(0, 'ingress', 'check'), /^(?![^]*shoal\.example)[^]*No route was checked/)
})

test("viewers and deployers diagnose the sites that they see, without visitors' addresses", async () => {
  const viewer = await admin('token', 'create', 'vic', '--role', 'viewer')
  const asViewer = (status: number, ...words: readonly string[]): Promise<string> =>
    job.run(status, [SHOAL, ...words], { SHOAL_TOKEN: viewer }, project.path)
  for (const stack of ['shop', 'bank']) {
    const route = [`shoal.http=${stack}.test`, 'shoal.http.port=80', 'shoal.http.tls=off']
    const labels = [...route, `com.docker.stack.namespace=${stack}`].flatMap(label => ['-l', label])
    const flags = ['-q', '--no-resolve-image', '--init', '--name', `${stack}_site`, ...labels]
    await admin('service', 'create', ...flags, 'busybox', 'httpd', '-f')
    await eventually('a logged request', 60_000, async () => {
      await lab.lab('client', 'curl', '-s', '-H', `Host: ${stack}.test`, '10.99.0.1/page?key=hunter2')
      return / 10\.99\.0\.\d+ GET .*_site\.1/.exec(await admin('ingress', 'logs', `${stack}.test`)) ?? undefined
    })
  }
  const ofViewer = await asViewer(0, 'ingress', 'logs')
  assert.match(ofViewer, /h1 - GET shop\.test\/page 404[^]*h1 - GET bank\.test\/page 404/)
  assert.doesNotMatch(ofViewer, /10\.99\.|hunter2|shoal\.example/)
  assert.match(await asViewer(0, 'ingress', 'ls'), /bank\.test[^]*shop\.test/)
  assert.match(await asViewer(0, 'ingress', 'check', 'bank.test'), /404 .* a task of bank_site/)
  assert.match(await asViewer(0, 'network', 'doctor'), /Nothing is wrong/)
  assert.match(await curl('/shoal/ingress/traffic', viewer), /bank\.test.* 200$/s)
  assert.match(await asViewer(1, 'volume', 'ls'), /"shoal volume ls" needs the role admin/)

  assert.match(await shoal(0, 'ingress', 'logs', '-n', '1'), /^\S+ h1 - GET shop\.test\/page 404/)
  assert.doesNotMatch(await shoal(0, 'ingress', 'logs', 'bank.test'), /GET/)
  assert.match(await curl('/shoal/ingress/traffic'), /^(?!.*bank).*shop\.test.* 200$/s)
  assert.match(await shoal(0, 'network', 'doctor', 'shop_site'), /Nothing is wrong/)
  assert.match(await shoal(1, 'network', 'doctor', 'bank_site'), /not found/)
  assert.match(await shoal(1, 'network', 'doctor'), /must name one of its services/)
  await admin('service', 'rm', 'shop_site', 'bank_site')
})

test('a deployer gets the troubles of its own stacks only', async () => {
  const create = ['service', 'create', '-d', '--no-resolve-image', '--restart-condition', 'none', '--name']
  for (const stack of ['shop', 'bank'])
    await admin(...create, `${stack}_once`, '-l', `com.docker.stack.namespace=${stack}`, 'busybox', 'false')
  await eventually('both are listed', 60_000, async () => {
    const { stdout } = await lab.shoal(1, 'status')
    return (stdout.includes('shop_once') && stdout.includes('bank_once')) || undefined
  })
  assert.match(await shoal(2, 'status'), /^(?![^]*(bank|Nodes:))Your stacks: shop, shop-\*\n[^]*shop_once has lost/)
  await admin('service', 'rm', 'shop_once', 'bank_once')
})

test('a new token lists the stacks that its pattern admits, and an open stream says why it ends', async () => {
  const created = await run(SHOAL, ['-H', `unix://${lab.socket(1)}`, 'token', 'create', 'logs', '--stack', 'b*'])
  assert.match(created.stderr, /These exist now: bank/)
  const variables = { SHOAL_TOKEN: await admin('token', 'create', 'short', '--role', 'viewer', '--for', '15s') }
  assert.match(await job.run(1, [SHOAL, 'events'], variables), /connection to the daemon was closed.*token has expired/)
})

test('a token goes to no other kind of address', async () => {
  const variables = { SHOAL_TOKEN: token, SHOAL_HOST: `unix://${lab.socket(1)}` }
  assert.match(await job.run(1, [SHOAL, 'stack', 'ls'], variables), /takes no token/)
  assert.match(await job.run(1, [SHOAL, 'stack', 'ls'], { SHOAL_TOKEN: '' }), /SHOAL_TOKEN is empty/)
  const untrusting = { SHOAL_TOKEN: token, NODE_EXTRA_CA_CERTS: '' }
  assert.match(await job.run(1, [SHOAL, '--tls', 'stack', 'ls'], untrusting), /No secure connection/)
})

test('tokens and invitations are listed, expire, and are revoked one by one', async () => {
  const [viewer, brief] = [
    await admin('token', 'create', 'grafana', '--role', 'viewer'),
    await admin('token', 'create', 'brief', '--stack', 'shop', '--for', '1s'),
  ]
  const offer = (link: string): Promise<string> =>
    job.run(0, [
      'curl',
      '-s',
      '--cacert',
      job.caPath,
      '-d',
      `{"Token":"${link.split('#')[1]}"}`,
      `${ORIGIN}/shoal/session`,
    ])
  const [ada, bob] = [await admin('dashboard', 'invite', 'ada'), await admin('dashboard', 'invite', 'bob')]
  await assert.rejects(admin('token', 'create', 'ci', '--stack', 'x'), /the name ci is taken/)
  await eventually('it expires', 10_000, async () => / 401$/.test(await curl('/services', brief)) || undefined)
  assert.match(
    await admin('token', 'ls'),
    /ci +token +deployer +shop,shop-\* +in [^]*brief .* expired\n.*ada +invitation/,
  )
  await admin('token', 'rm', 'ada', token)
  assert.match(await shoal(1, 'stack', 'ls'), /the token has expired, was revoked/)
  assert.match(`${await offer(ada)}${await offer(bob)}`, /revoked[^]*"Name":"bob"/)
  assert.match(await curl('/services', viewer), /^(?![^]*hunter2)[^]*bank_vault[^]* 200$/)
})

test('the audit log names the token, whose value is in no log and on no disk', async () => {
  const { stdout } = await run('curl', ['-s', '--unix-socket', lab.socket(1), 'http://h/shoal/audit?limit=1000'])
  const entries = (JSON.parse(stdout) as AuditEntry[]).map(each =>
    [each.Who, each.Role, each.Via, each.Action, each.Object, each.Status].join(' '),
  )
  assert.ok(entries.includes('ci deployer token stack deploy shop 200'), entries.join('\n'))
  assert.ok(entries.includes('ci deployer token stack remove bank 403'), entries.join('\n'))
  for (const entry of [
    'ci deployer token stack plan shop 403',
    'brief viewer token token sign-in',
    'ci viewer token token sign-in',
  ])
    assert.ok(
      entries.some(each => each.startsWith(entry)),
      entry,
    )
  for (const host of [1, 2]) {
    const found = await lab.lab('exec', String(host), 'grep', '-rlsF', '-D', 'skip', token, `${lab.folder}/h${host}`)
    assert.equal(found.stdout, '')
  }
})
