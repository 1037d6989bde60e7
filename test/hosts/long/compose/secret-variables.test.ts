/**
 * A variable that is a secret reaches every process of a task in an image without a shell, and is written nowhere. The
 * programs print it in capitals, so that only Shoal could have stored the value itself.
 */
import assert from 'node:assert/strict'
import { copyFileSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { ROUTE_RULES } from '../../../../src/http/access/route-rules.ts'
import { dispose } from '../../../support/dispose.ts'
import { LabProject } from '../../../support/lab-project.ts'
import { awaitStatus, withoutFailedVisits } from '../../../support/lab-visitors.ts'
import { Lab, run } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const WAIT_MS = 90_000
const MARKER = 'marker-5f0c2e'
const FIRST = `${MARKER}-first`
const SECOND = `${MARKER}-second`
const PRINT = 'BEGIN { print toupper(ENVIRON["DATABASE_URL"]) }'
const REQUIRE = 'BEGIN { print ENVIRON["DATABASE_URL"]; exit ENVIRON["DATABASE_URL"] !~ /^marker-/ }'
const BASE = { image: 'bare', pull_policy: 'never', init: true, environment: { DATABASE_URL: 'secret://database-url' } }
const HEALTHCHECK = { test: ['CMD', 'awk', REQUIRE], interval: '1s', timeout: '20s' }
const ON_WORKER = { placement: { constraints: ['node.hostname==h2'] } }
const SERVICES = {
  owner: { ...BASE, command: 'httpd -f -p 81', network_mode: 'none', deploy: ON_WORKER },
  sidecar: { ...BASE, command: 'httpd -f -p 82', network_mode: 'service:owner', healthcheck: HEALTHCHECK },
  migrate: { ...BASE, command: ['awk', PRINT], restart: 'no' },
  web: {
    ...BASE,
    command: 'httpd -f -h /www',
    healthcheck: HEALTHCHECK,
    post_start: [{ command: ['awk', REQUIRE] }],
    depends_on: { migrate: { condition: 'service_completed_successfully' } },
    'x-shoal-http': { host: 'shop.test', port: 80, tls: 'off' },
    deploy: { replicas: 2, ...ON_WORKER },
  },
}

let lab: Lab
let project: LabProject
let elsewhere: LabProject
before(async () => {
  lab = await Lab.up('shoalvariables', 2)
  await lab.form(2, 1)
  const root = join(lab.folder, 'bare')
  for (const folder of ['bin', 'www']) mkdirSync(join(root, folder), { recursive: true })
  copyFileSync('/bin/busybox', join(root, 'bin/httpd'))
  for (const name of ['awk', 'cat', 'ls']) symlinkSync('httpd', join(root, 'bin', name))
  writeFileSync(join(root, 'www/index.html'), 'hello')
  await run('tar', ['-C', root, '-cf', `${root}.tar`, '.'])
  for (const host of [1, 2]) await lab.ok(host, 'import', '-c', 'ENV DATABASE_URL=default', `${root}.tar`, 'bare')
  project = new LabProject(lab, 'shop')
  elsewhere = new LabProject(lab, 'empty')
  await project.run('swarm update --http-ingress=true')
  project.save({ services: SERVICES })
})
after(async () => dispose(lab))

async function containers(): Promise<readonly string[]> {
  return eventually('two healthy containers', WAIT_MS, async () => {
    const lines = (await lab.ok(2, 'ps', '-f', 'name=shop_web', '--format', '{{.ID}} {{.Status}}')).split('\n')
    const isSettled = lines.length === 2 && lines.every(line => line.includes('(healthy)'))
    return isSettled ? lines.map(line => line.split(' ')[0] ?? '') : undefined
  })
}

async function assertValue(value: string): Promise<void> {
  for (const id of await containers()) {
    assert.ok((await lab.ok(2, 'exec', id, 'cat', '/proc/1/environ')).split('\0').includes(`DATABASE_URL=${value}`))
    // With a terminal the runtime starts the process, and without one the monitor.
    for (const flags of [[], ['-t']])
      assert.equal(await lab.ok(2, 'exec', ...flags, id, 'awk', PRINT), value.toUpperCase())
  }
}

async function assertNotInFiles(): Promise<void> {
  for (const host of [1, 2]) {
    const folder = join(lab.folder, `h${host}`)
    const found = await lab.lab('exec', String(host), 'grep', '-rlsaF', '-D', 'skip', MARKER, folder)
    assert.equal(found.stdout, '')
  }
}

function secretFile(text: string): string {
  writeFileSync(join(lab.folder, 'value'), text)
  return join(lab.folder, 'value')
}

const migrations = async (): Promise<string> => lab.ok(1, 'service', 'ps', '-q', 'shop_migrate')

test('a missing secret is refused before anything changes, with the command that creates it', async () => {
  assert.match(await project.run('up', 1), /for the variable DATABASE_URL.*shoal secret create database-url FILE/)
  assert.equal(await lab.ok(1, 'service', 'ls', '-q'), '')
})

test('the main process, exec, health checks, hooks, sidecars and one-off tasks get the value', async () => {
  await project.run(`secret create database-url ${secretFile(`${FIRST}\r\n`)}`)
  await project.run('up -q')
  await assertValue(FIRST)
  assert.match(await project.run('service logs --raw shop_migrate'), new RegExp(FIRST.toUpperCase()))
  assert.match(await project.run(`task run shop_web awk '${PRINT}'`), new RegExp(FIRST.toUpperCase()))
  assert.match(await project.run(`task run -e DATABASE_URL=own shop_web awk '${PRINT}'`), /^OWN$/m)
  const [id = ''] = await containers()
  assert.doesNotMatch(await lab.ok(2, 'exec', id, 'ls', '-l', '/proc/1/fd'), /memfd/)
})

test('the value is in no file and in no answer', async () => {
  const [id = ''] = await containers()
  await lab.ok(2, 'commit', id, 'committed')
  const task = await lab.ok(2, 'inspect', '-f', '{{index .Config.Labels "com.docker.swarm.task.id"}}', id)
  const names: Readonly<Record<string, string>> = {
    containers: id,
    tasks: task,
    services: 'shop_web',
    stacks: 'shop',
    secrets: 'database-url',
    images: 'committed',
    networks: 'shop_default',
    nodes: 'h2',
  }
  const documented = readFileSync('docs/reference/api.md', 'utf8').match(/(?<=^\| `)GET \/[^`]+/gm) ?? []
  const paths = [...new Set([...Object.keys(ROUTE_RULES), ...documented])]
    .filter(route => route.startsWith('GET '))
    .map(route =>
      route.slice(4).replace(/([\w-]+)\/\{[^}]+\}/, (_, kind: string) => `${kind}/${names[kind] ?? 'none'}`),
    )
  const query = 'stdout=1&stderr=1&since=1&stream=false&stack=shop&path=/www'
  const answers = await Promise.all(
    paths.map(async path => {
      const socket = lab.socket(/^\/(containers|images)/.test(path) ? 2 : 1)
      const curl = ['-gs', '-m', '15', '--unix-socket', socket, `http://shoal${path}?${query}`]
      return { path, text: (await run('curl', curl)).stdout }
    }),
  )
  const having = (text: string): readonly string[] =>
    answers.flatMap(each => (each.text.includes(text) ? each.path : []))
  assert.deepEqual(having(MARKER), [])
  for (const path of ['/services/shop_web', '/tasks', '/shoal/stacks/shop/file'])
    assert.ok(having('database-url').includes(path), path)
  assert.ok(having('"Output":"***').includes(`/containers/${id}/json`))
  await assertNotInFiles()
})

test('a daemon that restarts while no manager answers still gives it to execs and health checks', async () => {
  const before = await containers()
  await lab.lab('stop', '1')
  await lab.lab('kill', '2')
  await lab.start(2)
  const since = Date.now()
  await assertValue(FIRST)
  await eventually('a health check after the restart', WAIT_MS, async () => {
    const log = JSON.parse(await lab.ok(2, 'inspect', '-f', '{{json .State.Health.Log}}', before[0] ?? '')) as {
      Start: string
      ExitCode: number
    }[]
    return log.find(({ Start, ExitCode }) => Date.parse(Start) > since && ExitCode === 0)
  })
  await lab.start(1)
  await awaitStatus(lab, '10.99.0.1', 'shop.test', 200)
  assert.deepEqual(await containers(), before)
  assert.match(await project.run(`task run shop_web awk '${PRINT}'`), new RegExp(FIRST.toUpperCase()))
})

test('a rotation fails no request, repeats no migration, survives up and can be undone', async () => {
  const before = await migrations()
  assert.match(
    await elsewhere.run(`secret update database-url ${secretFile('a\0b')}`, 1),
    /DATABASE_URL: it contains a NUL/,
  )
  await withoutFailedVisits(lab, 'shop.test', ['10.99.0.1', '10.99.0.2'], async () =>
    elsewhere.run(`secret update --restart database-url ${secretFile(`${SECOND}\n`)}`),
  )
  await assertValue(SECOND)
  const rotated = await containers()
  await project.run('up -q')
  assert.deepEqual([await containers(), await migrations()], [rotated, before])
  await elsewhere.run('service rollback -q shop_web')
  await assertValue(FIRST)
})

test('tasks get the value again after a reboot, and a container from before does not start without it', async () => {
  const old = await lab.ok(2, 'ps', '-q', '-f', 'name=shop_owner')
  await lab.lab('reboot', '2')
  await lab.start(2)
  assert.match((await lab.docker(2, 'start', old)).stderr, /were only in memory/)
  await assertValue(FIRST)
  await assertNotInFiles()
})
