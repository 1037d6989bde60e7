/** Invitations, roles by certificate and the audit log, on two managers and a worker. */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import type { AuditEntry, Session } from '../../../../src/api/dashboard/access.ts'
import { ask, signIn } from '../../../support/gate-client.ts'
import { Lab, run, type Output } from '../../../support/lab.ts'
import { eventually, until } from '../../../support/until.ts'

const HIDDEN = 'hunter2'
const WAIT_MS = 60_000
const folder = mkdtempSync(join(tmpdir(), 'shoal-team-'))
const file = (name: string): string => join(folder, name)
const FLAGS = ['--config-file', file('daemon.json'), '-H', 'tcp://0.0.0.0:2376']
let lab: Lab

function issue(name: string, ...more: readonly string[]): void {
  const key = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-keyout', file(`${name}.key`)]
  const signer = name === 'ca' ? [] : ['-CA', file('ca.pem'), '-CAkey', file('ca.key')]
  const subject = ['-subj', `/CN=${name}`, '-days', '2', '-out', file(`${name}.pem`)]
  execFileSync('openssl', ['req', '-x509', ...key, ...signer, ...subject, ...more], { stdio: 'ignore' })
}

function configure(roles: Readonly<Record<string, string>>): void {
  const [cert, key] = [file('server.pem'), file('server.key')]
  const tls = { tlsverify: true, tlscacert: file('ca.pem'), tlscert: cert, tlskey: key }
  const dashboard = { dashboard: 'tcp://0.0.0.0:7443', 'dashboard-cert': cert, 'dashboard-key': key }
  writeFileSync(file('daemon.json'), JSON.stringify({ ...tls, ...dashboard, 'api-roles': roles }))
}

/** The stock CLI with a client certificate, at the first manager. */
function dockerAs(name: string, ...words: readonly string[]): Promise<Output> {
  const tls = ['--tlscacert', file('ca.pem'), '--tlscert', file(`${name}.pem`), '--tlskey', file(`${name}.key`)]
  return lab.lab('client', 'docker', '--config', folder, '-H', 'tcp://10.99.0.1:2376', '--tlsverify', ...tls, ...words)
}

async function curl(url: string, ...flags: readonly string[]): Promise<{ status: number; text: string }> {
  const all = ['-s', '--cacert', file('ca.pem'), '-w', '%{http_code}', ...flags, url]
  const { stdout } = await lab.lab('client', 'curl', ...all)
  return { status: Number(stdout.slice(-3)), text: stdout.slice(0, -3) }
}

const gateOf = (host: number): string => `https://10.99.0.${host}:7443`
const offer = (host: number, link: string) =>
  curl(`${gateOf(host)}/shoal/session`, '-d', JSON.stringify({ Token: new URL(link).hash.slice(1) }))

async function auditAt(host: number): Promise<readonly string[]> {
  const { stdout } = await run('curl', ['-s', '--unix-socket', lab.socket(host), 'http://h/shoal/audit?limit=1000'])
  assert.ok(!stdout.includes(HIDDEN))
  return (JSON.parse(stdout) as AuditEntry[]).map(each =>
    [each.Node, each.Who, each.Role, each.Via, each.Action, each.Object, each.Status].join(' '),
  )
}

before(async () => {
  issue('ca')
  issue('server', '-addext', 'subjectAltName=IP:10.99.0.1,IP:10.99.0.2,IP:10.99.0.3')
  for (const name of ['ada', 'vic', 'constructor']) issue(name)
  configure({ ada: 'admin', vic: 'viewer' })
  lab = await Lab.up('team', 3, { flags: FLAGS })
  await lab.ok(1, 'swarm', 'init', '--advertise-addr', '10.99.0.1')
  for (const [host, role] of [
    [2, 'manager'],
    [3, 'worker'],
  ] as const) {
    const token = await lab.ok(1, 'swarm', 'join-token', '-q', role)
    await lab.ok(host, 'swarm', 'join', '--token', token, '--advertise-addr', `10.99.0.${host}`, '10.99.0.1:2377')
  }
  await lab.dockerWith({ input: HIDDEN }, 1, 'config', 'create', 'settings', '-')
  const spec = [
    '--name',
    'web',
    '--mode',
    'global',
    '-e',
    `KEY=${HIDDEN}`,
    '-l',
    `auth=${HIDDEN}`,
    ...['--log-driver', 'json-file', '--log-opt', 'env=KEY'],
    '--no-resolve-image',
  ]
  const command = ['sh', '-c', `echo hello; exec sleep 999 # ${HIDDEN}`]
  const created = await dockerAs('ada', 'service', 'create', '-q', ...spec, 'busybox', ...command)
  assert.equal(created.status, 0, created.stderr)
})
after(async () => {
  await lab[Symbol.asyncDispose]()
  rmSync(folder, { recursive: true })
})

test("a viewer's certificate lists the cluster with the stock CLI, and sees nothing confidential", async () => {
  const [here, onWorker] = [await lab.ok(1, 'ps', '-q'), await lab.ok(3, 'ps', '-q')]
  await lab.ok(1, 'exec', here, 'echo', HIDDEN)
  for (const [line, shown] of [
    ['service ls', /web +global +3\/3 +busybox/],
    ['service ps web', /h3 +Running/],
    ['service inspect web', /busybox/],
    ['service inspect --pretty web', /busybox/],
    ['inspect web', /busybox/],
    ['inspect settings', /settings/],
    ['service logs --details web', /@h3 +\| +hello/],
    [`logs --details ${onWorker}`, /hello/],
    ['service logs web', /@h3 +\| hello/],
    ['node ls', /\* +h1 +Ready/],
    ['ps --no-trunc', /web\./],
    [`logs ${onWorker}`, /hello/],
    [`container inspect ${here} ${onWorker}`, /running/],
    ['config inspect --pretty settings', /settings/],
    ['network ls', /ingress/],
    ['info', /Swarm: active/],
    // The client rounds the time down to whole seconds.
    ['events --since 1 --until=-1s', /exec_start/],
  ] as const) {
    const { status, stdout, stderr } = await dockerAs('vic', ...line.split(' '))
    assert.equal(status, 0, `${line}: ${stderr}`)
    assert.match(stdout, shown, line)
    assert.doesNotMatch(stdout, new RegExp(`${HIDDEN}|SWMTKN`), line)
  }
  assert.match((await dockerAs('vic', 'inspect', 'nothing')).stderr, /no such object/i)
  for (const line of [
    'ps -f label=pin=1',
    'volume inspect data',
    'swarm join-token worker',
    'service rm web',
    `exec ${here} env`,
  ])
    assert.match((await dockerAs('vic', ...line.split(' '))).stderr, /needs the role admin; you have the role viewer/)
  assert.match((await dockerAs('ada', 'service', 'inspect', 'web')).stdout, new RegExp(HIDDEN))
})

test('a viewer searches logs without learning hidden values, and cannot purge them', async () => {
  const as = (name: string, path: string, ...flags: readonly string[]) =>
    curl(
      `https://10.99.0.1:2376/shoal/logs${path}`,
      '--cert',
      file(`${name}.pem`),
      '--key',
      file(`${name}.key`),
      ...flags,
    )
  const { text } = await as('vic', '?service=web&grep=.&details=1')
  assert.equal(text.match(/"Text":"hello"/g)?.length, 3)
  assert.ok(!text.includes(HIDDEN))
  assert.doesNotMatch((await as('vic', `?service=web&grep=${HIDDEN}%7CKEY`)).text, /Lines/)
  assert.equal((await as('vic', '/web', '-X', 'DELETE')).status, 403)
  assert.equal((await as('constructor', `?service=web&grep=${HIDDEN}`)).status, 403)
})

test('a certificate without a role is refused, until a reload gives it one', async () => {
  assert.match((await dockerAs('constructor', 'node', 'ls')).stderr, /no role in "api-roles"/)
  configure({ ada: 'admin', '*': 'viewer' })
  process.kill(lab.pid(1, 'daemon'), 'SIGHUP')
  await eventually(
    'a role',
    WAIT_MS,
    async () => (await dockerAs('constructor', 'node', 'ls')).status === 0 || undefined,
  )
})

test('an invitation is valid at every manager, until all are revoked', async () => {
  const link = (await lab.shoal(1, 'dashboard', 'invite', 'ops', '--role', 'operator', '--for', '1h')).stdout.trim()
  assert.ok(link.startsWith(`${gateOf(1)}/#`), link)
  // A later invitation, and an update of the swarm, keep the key.
  assert.equal((await lab.shoal(2, 'dashboard', 'invite', 'other')).status, 0)
  await lab.ok(1, 'swarm', 'update', '--task-history-limit', '3')
  assert.match((await lab.shoal(1, 'dashboard', 'invite', 'x', '--role', 'root')).stderr, /must be one of viewer/)
  assert.equal((await offer(3, link)).status, 503)
  const { Key, Role } = JSON.parse((await offer(2, link)).text) as Session
  assert.equal(Role, 'operator')
  const bearer = ['-H', `Authorization: Bearer ${Key}`]
  for (const host of [1, 2]) assert.match((await curl(`${gateOf(host)}/services`, ...bearer)).text, /"web"/)
  assert.equal((await curl(`${gateOf(2)}/shoal/dashboard/invitations`, ...bearer, '-X', 'DELETE')).status, 403)
  const act = ['-H', 'Content-Type: application/json', '-d', '{"Availability":"pause"}']
  assert.equal((await curl(`${gateOf(2)}/shoal/nodes/h3/availability`, ...bearer, ...act)).status, 200)
  const stream = curl(`${gateOf(2)}/events`, ...bearer)
  const listeners = () => lab.ok(2, 'info', '--format', '{{.NEventsListener}}')
  await eventually('a stream', WAIT_MS, async () => (await listeners()) !== '0' || undefined)
  assert.equal((await lab.shoal(1, 'dashboard', 'invite', '--revoke-all')).status, 0)
  assert.equal((await stream).status, 200)
  for (const host of [1, 2]) {
    assert.equal((await curl(`${gateOf(host)}/services`, ...bearer)).status, 401)
    assert.equal((await offer(host, link)).status, 401)
  }
})

test("the lab's gate prints a new link each time, and its changes bear the name of its user", async () => {
  const [first, link] = [
    (await lab.lab('dashboard', '2')).stdout.trim(),
    (await lab.lab('dashboard', '2')).stdout.trim(),
  ]
  assert.notEqual(first, link)
  const { Key: key } = await signIn(link)
  assert.equal((await ask(link, '/configs/settings', { key, method: 'DELETE' })).status, 204)
  assert.ok((await auditAt(2)).includes('h2 root admin socket+dashboard config remove settings 204'))
})

test("each manager shows all managers' audit logs, also after a kill, and no header changes them", async () => {
  const certificate = ['--cert', file('vic.pem'), '--key', file('vic.key'), '-H', 'Shoal-Via: dashboard']
  await curl('https://10.99.0.1:2376/nodes/h3', ...certificate, '-X', 'DELETE')
  const expected = [
    'h1 root admin socket config create settings 201',
    'h1 ada admin tcp service create web 201',
    'h1 vic viewer tcp node remove h3 403',
    'h1 root admin socket dashboard invite ops 201',
    'h2 ops operator dashboard dashboard sign-in 10.99.0.254 200',
    'h2 ops operator dashboard node availability h3 200',
    'h2 ops operator dashboard dashboard revoke-all  403',
    'h2 unknown viewer dashboard dashboard sign-in 10.99.0.254 401',
  ]
  const isComplete = async (host: number): Promise<true> => {
    const entries = await auditAt(host)
    for (const entry of expected) assert.ok(entries.includes(entry), `${entry} is not in\n${entries.join('\n')}`)
    return true
  }
  await isComplete(2)
  // A killed daemon loses what it has not written yet.
  await until(() => readFileSync(join(lab.folder, 'h1/data/audit/other.jsonl'), 'utf8').includes('"node remove"'))
  await lab.lab('kill', '1')
  await lab.start(1, ...FLAGS)
  for (const host of [1, 2]) await eventually('all entries', WAIT_MS, () => isComplete(host))
  const events = await lab.ok(1, 'events', '--since', '1', '--until=-1s', '--filter', 'type=audit')
  assert.match(events, /audit service create web \(role=admin, status=201, via=tcp, who=ada\)/)
})
