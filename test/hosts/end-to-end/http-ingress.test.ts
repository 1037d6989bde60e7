/** Services with names: HTTP and HTTPS on every node of a cluster, with certificates of a test authority. */
import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import type { Diagnosis } from '../../../src/features/diagnosis/model.ts'
import { AcmeServer } from '../../support/acme-server.ts'
import { dispose } from '../../support/dispose.ts'
import { underHttpLoad } from '../../support/http-load.ts'
import { Lab } from '../../support/lab.ts'
import { eventually } from '../../support/until.ts'

const CERTIFICATE_LIMIT_MS = 60_000
const START_LIMIT_MS = 30_000
const ADDRESSES = ['10.99.0.1', '10.99.0.2']
/** Address of the lab's client. */
const CLIENT = '10.99.0.254'
let lab: Lab
let authority: AcmeServer
before(async () => {
  authority = await AcmeServer.create()
  Object.assign(process.env, authority.environment)
  lab = await Lab.up('shoalhttp', 2)
  await authority.start(lab, 2)
  const made = await lab.shoal(
    1,
    'swarm',
    'init',
    '--advertise-addr',
    '10.99.0.1',
    '--acme-directory',
    authority.directory,
  )
  assert.equal(made.status, 0, made.stderr)
  const token = await lab.ok(1, 'swarm', 'join-token', '-q', 'worker')
  await lab.ok(2, 'swarm', 'join', '--token', token, '--advertise-addr', '10.99.0.2', '10.99.0.1:2377')
})
after(async () => {
  await dispose(authority, lab)
})

async function serve(
  name: string,
  labels: Readonly<Record<string, string>>,
  ...args: readonly string[]
): Promise<void> {
  const flags = Object.entries(labels).flatMap(([label, value]) => ['--label', `${label}=${value}`])
  const program = 'mkdir -p api && hostname >index.html && echo api >api/index.html && exec httpd -f -p 8080'
  await lab.ok(1, 'service', 'create', '-d', '--name', name, ...flags, ...args, 'busybox', 'sh', '-c', program)
}

/** Fetches a URL of a name from one of the hosts; returns status and body. */
async function fetchFrom(host: number, url: string, ...args: readonly string[]): Promise<string> {
  const { hostname, protocol } = new URL(url)
  const resolve = `${hostname}:${protocol === 'https:' ? 443 : 80}:10.99.0.${host}`
  const how = ['--cacert', authority.rootPath, '--resolve', resolve, '-w', '%{http_code}']
  const output = await lab.lab('client', 'curl', '-sS', '-m', '5', ...how, ...args, url)
  if (output.status !== 0) throw new Error(output.stderr.trim())
  return output.stdout.trim()
}

test('a service with a name answers over HTTPS on each node, and over HTTP until it has a certificate', async () => {
  await serve('web', { 'shoal.http': 'app.example.test', 'shoal.http.port': '8080' }, '--replicas', '2')
  for (const host of [1, 2])
    await eventually(`https on h${host}`, CERTIFICATE_LIMIT_MS, async () =>
      /^[0-9a-f]{12}\n200$/.test(await fetchFrom(host, 'https://app.example.test/')) ? true : undefined,
    )
  assert.equal(
    await fetchFrom(1, 'http://app.example.test/x?y=1', '-o', '/dev/null', '-w', '%{redirect_url} '),
    'https://app.example.test/x?y=1',
  )
  assert.match(await fetchFrom(1, 'http://other.example.test/'), /404$/)
})

test("service why has the requests of both nodes and the tasks' memory, and says when a service is down", async () => {
  for (let visit = 0; visit < 12; visit++) await fetchFrom(1 + (visit % 2), 'https://app.example.test/api/')
  const why = async (...words: readonly string[]): Promise<string> =>
    (await lab.shoal(1, 'service', 'why', ...words)).stdout
  const isCounted = async (): Promise<true> => {
    const { Paths, Deployments, UnreadNodes } = JSON.parse(await why('--format', 'json', 'web')) as Diagnosis
    assert.equal(Paths.find(({ Path }) => Path === '/api/')?.Figures.Requests, 12)
    assert.deepEqual([Deployments.length, UnreadNodes], [1, []])
    assert.ok(Deployments[0]?.Figures.MemoryPeakBytes)
    return true
  }
  await eventually('the requests are counted', CERTIFICATE_LIMIT_MS, isCounted, 2_000)
  assert.match(await why('web'), /^web was last deployed .*\n\n +REQUESTS .* KILLS\nsince +\d+ /)
  await lab.ok(1, 'service', 'create', '-d', '--name', 'idle', '--replicas', '0', 'busybox')
  assert.match(await why('idle'), /^Cause: idle is down\.$/m)
  await lab.ok(1, 'service', 'rm', 'idle')
})

test('a service is guarded by addresses, by users of a secret and by another service', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'shoal-users-'))
  writeFileSync(join(folder, 'users'), 'ann:$1$saltsalt$9xy1btjgzLYfb7hivXtC//\n')
  await lab.ok(1, 'secret', 'create', 'users', join(folder, 'users'))
  rmSync(folder, { recursive: true })
  const guarded = (name: string, labels: Readonly<Record<string, string>>): Promise<void> =>
    serve(name, { 'shoal.http': `${name}.test`, 'shoal.http.port': '8080', 'shoal.http.tls': 'off', ...labels })
  await guarded('login', { 'shoal.http.auth': 'secret:users' })
  await guarded('near', { 'shoal.http.allow': CLIENT })
  await guarded('far', { 'shoal.http.allow': '192.0.2.1' })
  await guarded('asks', { 'shoal.http.forward-auth': 'http://near:8080/api/', 'shoal.http.strip': '/none' })
  await guarded('refused', { 'shoal.http.forward-auth': 'http://near:8080/none' })
  const expected = [
    ['http://login.test/', [], 401],
    ['http://login.test/', ['-u', 'ann:wrong'], 401],
    ['http://login.test/', ['-u', 'ann:secret'], 200],
    ['http://near.test/', [], 200],
    ['http://far.test/', [], 403],
    ['http://asks.test/none/api/', [], 200],
    ['http://refused.test/', [], 404],
  ] as const
  for (const host of [1, 2])
    for (const [url, args, status] of expected)
      await eventually(`${url} by h${host}: ${status}`, START_LIMIT_MS, async () =>
        (await fetchFrom(host, url, ...args, '-o', '/dev/null')) === String(status) ? true : undefined,
      )
})

test('a stack file gives a service its routes by x-shoal-http', async () => {
  const file = join(lab.folder, 'stack.yaml')
  const service = [
    'image: busybox',
    `command: sh -c 'echo shop >index.html && exec httpd -f -p 8080'`,
    'x-shoal-http:',
    '  { host: [shop.test, store.test], port: 8080, path: /v1, strip: /v1, tls: false, headers: { X-Release: 1.10 } }',
  ]
  writeFileSync(file, `services:\n  web:\n${service.map(line => `    ${line}\n`).join('')}`)
  const deployed = await lab.shoal(1, 'stack', 'deploy', '--resolve-image', 'never', '-c', file, 'shop')
  assert.equal(deployed.status, 0, deployed.stderr)
  for (const url of ['http://shop.test/v1/', 'http://store.test/v1/'])
    await eventually(url, START_LIMIT_MS, async () =>
      (await fetchFrom(2, url, '-w', '%header{x-release}')) === 'shop\n1.10' ? true : undefined,
    )
  assert.match((await lab.shoal(1, 'stack', 'config', '-c', file)).stdout, /x-shoal-http:\n +host:\n +- shop\.test/)
})

test('no request is lost while routes change and the tasks of a service are replaced', async () => {
  const labels = { 'shoal.http': ADDRESSES.join(), 'shoal.http.tls': 'off', 'shoal.http.port': '8080' }
  // With an init the server ends at once when its task is stopped.
  await serve('moving', labels, '--replicas', '3', '--init', '--update-order', 'start-first')
  for (const host of [1, 2])
    await eventually(`h${host} serves it`, START_LIMIT_MS, async () =>
      (await fetchFrom(host, `http://10.99.0.${host}/`, '-o', '/dev/null')) === '200' ? true : undefined,
    )
  const load = { addresses: ADDRESSES, perSecond: 100, ports: { new: 80, kept: 80 } }
  const { answers, failures, requests } = await underHttpLoad(lab, load, async () => {
    // New routes make HAProxy load its configuration again.
    await serve('beside', { ...labels, 'shoal.http': 'beside.test' })
    await lab.ok(1, 'service', 'update', '--force', '--detach=false', '-q', 'moving')
  })
  assert.deepEqual(failures, [])
  const tasks = Object.keys(answers).filter(answer => /^[0-9a-f]{12}$/.test(answer))
  assert.deepEqual(Object.keys(answers), tasks, `of ${requests} requests`)
  assert(tasks.length >= 6, `${tasks.length} tasks answered, not three old and three new ones`)
})
