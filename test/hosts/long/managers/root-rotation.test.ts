/** `docker swarm ca --rotate` by the stock CLI, on five hosts that serve through the routing mesh meanwhile. */
import assert from 'node:assert/strict'
import { execFileSync, spawn } from 'node:child_process'
import { createPrivateKey } from 'node:crypto'
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { encodeName } from '../../../../src/ca/certificate.ts'
import { requestFor } from '../../../../src/ca/certificate-request.ts'
import { readNodeCertificate, signNodeCertificate } from '../../../../src/ca/node-certificate.ts'
import { createRootCa, type RootCaKeyPair } from '../../../../src/ca/root-ca.ts'
import { CryptoRandom } from '../../../../src/platform/clock/crypto-random.ts'
import { dispose } from '../../../support/dispose.ts'
import { Lab } from '../../../support/lab.ts'
import { underLoad } from '../../../support/mesh-load.ts'
import { eventually } from '../../../support/until.ts'

const HOSTS = [1, 2, 3, 4, 5]
const MANAGERS = 3
const SOON_MS = 30_000
const DAY_MS = 24 * 3_600_000
/** Answers on port 80, and each line on port 81. */
const SERVER =
  'hostname > /www/index.html; while sleep 1; do echo tick $(hostname); done & ' +
  'nc -ll -p 81 -e sh -c "while read line; do hostname; done" & exec httpd -f -p 80 -h /www'
const REFUSED = {
  role: 'manager',
  list: 'rpc-not-connected',
  state: 'rpc-not-connected',
  raft: 'rpc-not-connected',
} as const
let lab: Lab
before(async () => {
  lab = await Lab.up('shoalca', HOSTS.length)
  await lab.form(HOSTS.length, MANAGERS)
})
after(async () => {
  await dispose(lab)
})

const tokens = async (): Promise<readonly string[]> =>
  Promise.all(['worker', 'manager'].map(role => lab.ok(1, 'swarm', 'join-token', '-q', role)))
const trust = async (host = 1): Promise<string> =>
  (await lab.ok(host, 'node', 'ls', '--format', '{{.Hostname}} {{.TLSStatus}}')).split('\n').sort().join(', ')
const isRotating = async (host = 1): Promise<boolean> =>
  (await lab.ok(host, 'info', '--format', '{{.Swarm.Cluster.RootRotationInProgress}}')) === 'true'
const ALL_READY = HOSTS.map(host => `h${host} Ready`).join(', ')

/** Process ids of all tasks' containers. */
async function containers(): Promise<readonly string[]> {
  const pids = await Promise.all(
    HOSTS.map(async host => {
      const ids = (await lab.ok(host, 'ps', '-q')).split('\n').filter(id => id !== '')
      return ids.length === 0 ? '' : lab.ok(host, 'inspect', '--format', '{{.Name}} {{.State.Pid}}', ...ids)
    }),
  )
  return pids.join('\n').split('\n').sort()
}

/** The answers of host 1's manager to a caller with the certificates of this folder. */
async function askWith(folder: string): Promise<Readonly<Record<string, string>>> {
  const program = join(process.cwd(), 'dist/test/support/demoted-caller.js')
  const asked = await lab.lab('exec', '5', process.execPath, program, folder)
  assert.equal(asked.status, 0, asked.stderr)
  return JSON.parse(asked.stdout) as Readonly<Record<string, string>>
}

test('swarm ca --rotate under load fails no request, restarts nothing, and revokes old certificates', async t => {
  await lab.ok(
    1,
    'service',
    'create',
    '--name',
    'web',
    '--mode',
    'global',
    '-p',
    '8080:80',
    '-p',
    '8081:81',
    'busybox',
    'sh',
    '-c',
    SERVER,
  )
  for (const host of HOSTS) await eventually(`h${host} answers`, SOON_MS, async () => lab.fetch(host, 8080))
  const [before, oldTokens, oldRoot] = [await containers(), await tokens(), await lab.ok(1, 'swarm', 'ca')]
  assert.equal(await trust(), ALL_READY)
  const following = lab.spawnDocker(2, 'service', 'logs', '-f', '--raw', 'web')
  let output = ''
  following.stdout?.on('data', (chunk: Buffer) => {
    output += chunk.toString()
  })
  const allTick = async (): Promise<void> => {
    output = ''
    const everyone = async (): Promise<true | undefined> =>
      new Set(output.match(/tick [0-9a-f]{12}/g)).size === HOSTS.length ? true : undefined
    await eventually('each task is heard', SOON_MS, everyone)
  }
  await allTick()
  const kept = join(lab.folder, 'kept')
  cpSync(join(lab.folder, 'h2/data/swarm/certificates'), kept, { recursive: true })
  assert.deepEqual(await askWith(kept), { role: 'manager', list: 'answered', state: 'answered', raft: 'answered' })

  let tookMs = 0
  const report = await underLoad(lab, { hosts: HOSTS, httpPort: 8080, linePort: 8081, perSecond: 50 }, async () => {
    const beganMs = performance.now()
    const shown = await lab.ok(1, 'swarm', 'ca', '--rotate')
    tookMs = performance.now() - beganMs
    assert.match(shown, /-----END CERTIFICATE-----$/)
    assert.equal(shown.slice(shown.indexOf('-----BEGIN')), await lab.ok(3, 'swarm', 'ca'))
  })
  t.diagnostic(`rotated in ${Math.round(tookMs)} ms; ${report.requests} requests, ${report.failures.length} failed`)
  assert.deepEqual(report.failures, [])
  assert.notEqual(await lab.ok(1, 'swarm', 'ca'), oldRoot)
  assert.equal(await trust(), ALL_READY)
  assert.equal(await isRotating(), false)
  assert.deepEqual(await containers(), before)
  const newTokens = await tokens()
  for (const token of oldTokens) assert.ok(!newTokens.includes(token))
  assert.deepEqual(await askWith(kept), REFUSED)
  await allTick()
  assert.equal(following.exitCode, null, 'docker service logs -f goes on')
  following.kill()
})

test('a root rotation survives a dead leader, another rotation, and a host that is down', async () => {
  await lab.lab('kill', '4')
  const oldTokens = await tokens()
  await lab.ok(1, 'swarm', 'ca', '--rotate', '--detach')
  await lab.lab('kill', '1')
  await eventually('another manager leads, and the rotation waits for h4', SOON_MS, async () =>
    /h4 Needs Rotation/.test(await trust(2)) && (await isRotating(2)) ? true : undefined,
  )
  await lab.ok(2, 'swarm', 'ca', '--rotate', '--detach')
  await lab.start(1)
  await eventually('all others have the newest root', SOON_MS, async () =>
    (await trust(2)) === ALL_READY.replace('h4 Ready', 'h4 Needs Rotation') ? true : undefined,
  )
  assert.deepEqual([await isRotating(2), await tokens()], [true, oldTokens])
  await lab.start(4)
  await eventually('the rotation ends', SOON_MS, async () =>
    !(await isRotating()) && (await trust()) === ALL_READY ? true : undefined,
  )
  assert.equal((await tokens()).filter(token => oldTokens.includes(token)).length, 0)
})

test("hosts with expired certificates come back after a rotation to a root of the user's own", async () => {
  const root = createRootCa({ nowMs: Date.now(), random: new CryptoRandom() })
  const [certFile, keyFile] = [join(lab.folder, 'own.pem'), join(lab.folder, 'own-key.pem')]
  writeFileSync(certFile, root.certPem)
  writeFileSync(keyFile, root.keyPem)
  await lab.ok(1, 'swarm', 'ca', '--rotate', '--quiet', '--ca-cert', certFile, '--ca-key', keyFile)
  assert.equal(await lab.ok(1, 'swarm', 'ca'), root.certPem.trim())
  const before = await containers()
  for (const hosts of [[5], HOSTS]) {
    await Promise.all(hosts.map(async host => lab.lab('kill', String(host))))
    for (const host of hosts) expire(join(lab.folder, `h${host}/data/swarm/certificates`), root)
    await Promise.all(hosts.map(async host => lab.start(host)))
    await eventually(`${hosts.length} hosts are back`, 2 * SOON_MS, async () => {
      const states = (await lab.ok(1, 'node', 'ls', '--format', '{{.Status}}')).split('\n')
      return states.filter(state => state === 'Ready').length === HOSTS.length ? true : undefined
    })
    // Lists are shown without a leader too.
    await eventually('the managers have a leader', SOON_MS, async () =>
      (await lab.docker(1, 'swarm', 'update', '--task-history-limit', '5')).status === 0 ? true : undefined,
    )
  }
  assert.deepEqual(await containers(), before)
})

/** Puts a certificate in place that ended yesterday, for the key that the node has. */
function expire(folder: string, root: RootCaKeyPair): void {
  const path = join(folder, 'swarm-node.crt')
  const key = createPrivateKey(readFileSync(join(folder, 'swarm-node.key'), 'utf8'))
  const { nodeId, role, clusterId } = readNodeCertificate(readFileSync(path, 'utf8'))
  const certPem = signNodeCertificate({
    csrPem: requestFor(key, encodeName({ commonName: 'node' })),
    root,
    identity: { nodeId, role, clusterId },
    nowMs: Date.now() - 2 * DAY_MS,
    validityMs: DAY_MS,
    random: new CryptoRandom(),
  })
  writeFileSync(path, certPem)
}

test('an external authority signs certificates, also of autolocked managers', async () => {
  const folder = join(lab.folder, 'authority')
  mkdirSync(folder)
  const openssl = (...args: readonly string[]): unknown => execFileSync('openssl', args, { cwd: folder, stdio: 'pipe' })
  const key = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes']
  openssl(
    'req',
    '-x509',
    ...key,
    '-keyout',
    'ca-key.pem',
    '-out',
    'ca.pem',
    '-days',
    '3650',
    '-subj',
    '/CN=Corporate CA',
  )
  openssl('req', ...key, '-keyout', 'server-key.pem', '-out', 'server.csr', '-subj', '/CN=ca')
  writeFileSync(join(folder, 'san'), 'subjectAltName=IP:10.99.0.254')
  openssl(
    ...['x509', '-req', '-in', 'server.csr', '-CA', 'ca.pem', '-CAkey', 'ca-key.pem', '-CAcreateserial'],
    ...['-out', 'server.pem', '-days', '30', '-extfile', 'san'],
  )
  const program = join(process.cwd(), 'dist/test/support/cfssl-main.js')
  const args = [lab.script, 'client', process.execPath, program, folder, '10.99.0.254', '8888']
  const authority = spawn('bash', args, { env: { ...process.env, LAB: lab.name }, stdio: ['pipe', 'pipe', 'inherit'] })
  let signed = ''
  authority.stdout.on('data', (chunk: Buffer) => {
    signed += chunk.toString()
  })
  try {
    await eventually('the authority listens', SOON_MS, async () => (signed.includes('ready') ? true : undefined))
    const certFile = join(folder, 'ca.pem')
    const external = (port: number): string =>
      `protocol=cfssl,url=https://10.99.0.254:${port}/api/v1/cfssl/sign,cacert=${certFile}`
    const away = await lab.docker(1, 'swarm', 'ca', '--rotate', '--ca-cert', certFile, '--external-ca', external(8889))
    assert.match(away.stderr, /external certificate authority: .*ECONNREFUSED/)
    await lab.ok(1, 'swarm', 'update', '--autolock=true')
    await lab.ok(1, 'swarm', 'ca', '--rotate', '--quiet', '--ca-cert', certFile, '--external-ca', external(8888))
    const nodeIds = (await lab.ok(1, 'node', 'ls', '-q')).split('\n')
    for (const id of nodeIds) assert.ok(signed.includes(id), `the authority signed nothing for ${id}`)
    assert.equal(await trust(), ALL_READY)
    const own = await lab.shoal(1, 'swarm', 'ca', '--rotate')
    assert.equal(own.stdout.trim(), await lab.ok(2, 'swarm', 'ca'), own.stderr)
    assert.match(signed, /swarm-ca/, 'it certified the next root')
    assert.equal(await trust(), ALL_READY)
  } finally {
    authority.stdin.end()
  }
})
