/**
 * What health checks decide for a service: which tasks get traffic, which are replaced, and what becomes of an update.
 */
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { dispose } from '../../support/dispose.ts'
import { Lab } from '../../support/lab.ts'
import { underLoad } from '../../support/mesh-load.ts'
import { eventually } from '../../support/until.ts'

const HOSTS = [1, 2]
const SOON_MS = 20_000
/**
 * Healthy while /ok is there: made by the test, or at once with AUTO. The name over HTTP, and for each line on a kept
 * connection.
 */
const SERVER =
  'hostname > /www/index.html; test -z "$AUTO" || touch /ok; nc -ll -p 81 -e sh -c "while read line; do ' +
  'hostname; done" & exec httpd -f -p 80 -h /www'
const HEALTH = ['--health-cmd', 'test -e /ok', '--health-interval', '300ms', '--health-retries', '2']

let lab: Lab
before(async () => {
  lab = await Lab.up('shoalhealth', HOSTS.length)
  await lab.form(HOSTS.length, 1)
  await lab.ok(1, 'network', 'create', '-d', 'overlay', '--attachable', 'front')
  await lab.ok(1, 'run', '-d', '--name', 'client', '--network', 'front', 'busybox', 'sleep', '1000')
})
after(async () => {
  await dispose(lab)
})

interface TaskLine {
  readonly ID: string
  readonly Name: string
  readonly CurrentState: string
  readonly DesiredState: string
  readonly Error: string
}
async function tasksOf(service: string): Promise<readonly TaskLine[]> {
  const text = await lab.ok(1, 'service', 'ps', '--no-trunc', '--format', '{{json .}}', service)
  return text
    .split('\n')
    .filter(line => line !== '')
    .map(line => JSON.parse(line) as TaskLine)
}

async function statesOf(service: string): Promise<readonly string[]> {
  return (await tasksOf(service))
    .filter(task => task.DesiredState === 'Running')
    .map(task => task.CurrentState.split(' ')[0] ?? '')
    .sort()
}

async function hasStates(service: string, ...states: readonly string[]): Promise<void> {
  await eventually(`${service} is ${states.join(', ')}`, SOON_MS, async () => {
    const now = await statesOf(service)
    if (now.join() !== [...states].sort().join()) throw new Error(`it is ${now.join()}`)
    return true
  })
}

/** The service's one container on a host, which shows this health. */
async function container(host: number, health: string): Promise<string> {
  return eventually(`h${host} has a ${health} container`, SOON_MS, async () => {
    const ids = await lab.ok(
      host,
      'ps',
      '-q',
      '--filter',
      'label=com.docker.swarm.service.name=web',
      '--filter',
      `health=${health}`,
    )
    return /^[0-9a-f]{12}$/.test(ids) ? ids : undefined
  })
}

/** Addresses of a name, as a container on the network resolves it. */
async function addressesOf(name: string): Promise<readonly string[]> {
  const { stdout } = await lab.docker(1, 'exec', 'client', 'nslookup', '-type=a', name)
  return [...stdout.matchAll(/^Address:\s+([\d.]+)$/gm)].map(match => match[1] ?? '')
}

/** The tasks that answer on the published port of either host, and on the virtual IP. */
async function answering(): Promise<readonly string[]> {
  const inside = async (): Promise<string> =>
    (
      await lab.docker(
        1,
        'exec',
        'client',
        'sh',
        '-c',
        "printf 'GET / HTTP/1.0\\r\\n\\r\\n' | nc -w 2 web 80 | tail -n 1",
      )
    ).stdout.trim()
  const outside = async (host: number): Promise<string> => lab.fetch(host, 8080).catch(() => '')
  return [
    ...new Set([
      await outside(1),
      await outside(2),
      await outside(1),
      await outside(2),
      await inside(),
      await inside(),
    ]),
  ].sort()
}

async function answeredBy(...names: readonly (string | undefined)[]): Promise<void> {
  await eventually(`${names.join(' and ')} answer`, SOON_MS, async () => {
    const now = await answering()
    if (now.join() !== [...names].sort().join()) throw new Error(`${now.join(' and ')} answer`)
    return true
  })
}

test('a task is starting until it is healthy, and only then gets traffic', async () => {
  await lab.ok(
    1,
    'service',
    'create',
    '-d',
    '--name',
    'web',
    '--replicas',
    '2',
    '--network',
    'front',
    '-p',
    '8080:80',
    '-p',
    '8081:81',
    '--restart-delay',
    '1s',
    '--stop-grace-period',
    '1s',
    '--health-start-period',
    '1m',
    ...HEALTH,
    'busybox',
    'sh',
    '-c',
    SERVER,
  )
  const [first, second] = await Promise.all(HOSTS.map(async host => container(host, 'starting')))
  assert.deepEqual(await statesOf('web'), ['Starting', 'Starting'])
  assert.deepEqual([await addressesOf('tasks.web'), await answering()], [[], ['']])
  await lab.ok(2, 'exec', second ?? '', 'touch', '/ok')
  await hasStates('web', 'Running', 'Starting')
  await answeredBy(second)
  assert.equal((await addressesOf('tasks.web')).length, 1)
  await lab.lab('kill', '1')
  await lab.start(1)
  assert.equal(await container(1, 'starting'), first, 'a daemon that starts anew goes on where the last one was')
  await hasStates('web', 'Running', 'Starting')
  await lab.ok(1, 'exec', first ?? '', 'touch', '/ok')
  await answeredBy(first, second)
  assert.equal((await addressesOf('tasks.web')).length, 2)
})

test("an unhealthy task gets no traffic, fails with Docker's message and is replaced", async () => {
  const report = await underLoad(lab, { hosts: HOSTS, httpPort: 8080 }, async () => {
    await lab.ok(2, 'exec', await container(2, 'healthy'), 'rm', '/ok')
    const failed = await eventually('a task has failed', SOON_MS, async () =>
      (await tasksOf('web')).find(task => task.CurrentState.startsWith('Failed')),
    )
    assert.equal(failed.Error, '"task: non-zero exit (137): dockerexec: unhealthy container"')
    await hasStates('web', 'Running', 'Starting')
  })
  assert.deepEqual(report.failures, [])
  await lab.ok(2, 'exec', await container(2, 'starting'), 'touch', '/ok')
  await hasStates('web', 'Running', 'Running')
})

test('a container that a user restarts stays its task, and serves again', async () => {
  const before = (await tasksOf('web')).map(({ ID }) => ID)
  const names = [await container(1, 'healthy'), await container(2, 'healthy')]
  await lab.ok(2, 'restart', '-t', '0', names[1] ?? '')
  assert.equal(await container(2, 'healthy'), names[1])
  await answeredBy(...names)
  await hasStates('web', 'Running', 'Running')
  assert.deepEqual(
    (await tasksOf('web')).map(({ ID }) => ID),
    before,
  )
})

interface Update {
  readonly State: string
  readonly Message: string
}
async function updateEnds(...states: readonly string[]): Promise<Update> {
  return eventually(`the update is ${states.join(' or ')}`, 30_000, async () => {
    const update = JSON.parse(
      await lab.ok(1, 'service', 'inspect', '--format', '{{json .UpdateStatus}}', 'web'),
    ) as Update
    if (!states.includes(update.State)) throw new Error(JSON.stringify(update))
    return update
  })
}

test('a start-first update waits for health and loses no request', async () => {
  const report = await underLoad(lab, { hosts: HOSTS, httpPort: 8080 }, async () => {
    await lab.ok(
      1,
      'service',
      'update',
      '--env-add',
      'AUTO=1',
      '--update-order',
      'start-first',
      '--update-monitor',
      '1s',
      '--rollback-monitor',
      '1s',
      '--rollback-order',
      'start-first',
      'web',
    )
  })
  assert.deepEqual(await statesOf('web'), ['Running', 'Running'], 'the command waited for health')
  assert.deepEqual(report.failures, [])
  // The last task may have been healthy for a moment only when the load ended.
  assert.ok(Object.keys(report.answers).length > 2, 'new tasks answered beside the old ones')
})

async function idsRunning(): Promise<readonly string[]> {
  return (await tasksOf('web'))
    .filter(task => task.DesiredState === 'Running')
    .map(task => task.ID)
    .sort()
}

test('an update to an unhealthy version is rolled back without a failed request', async () => {
  const old = await idsRunning()
  const report = await underLoad(lab, { hosts: HOSTS, httpPort: 8080, linePort: 8081 }, async () => {
    await lab.ok(
      1,
      'service',
      'update',
      '-d',
      '--health-cmd',
      'false',
      '--health-start-period',
      '0s',
      '--update-failure-action',
      'rollback',
      'web',
    )
    assert.equal((await updateEnds('rollback_completed')).Message, 'rollback completed')
  })
  assert.deepEqual(report.failures, [])
  assert.equal(Object.keys(report.answers).length, 2, 'the broken version answered no request')
  assert.deepEqual(await idsRunning(), old)
})

test('a stop-first update to an unhealthy version is paused after one task, and the others serve', async () => {
  await lab.ok(1, 'service', 'scale', '-d', 'web=3')
  await hasStates('web', 'Running', 'Running', 'Running')
  const report = await underLoad(lab, { hosts: HOSTS, httpPort: 8080 }, async () => {
    const broken = ['--health-cmd', 'false', '--health-start-period', '0s', '--update-order', 'stop-first']
    const { status, stderr } = await lab.docker(
      1,
      ...['service', 'update', '-q', ...broken, '--update-failure-action', 'pause', 'web'],
    )
    const message = 'update paused due to failure or early termination of task'
    assert.match(`${status} ${stderr}`, new RegExp(`^1 service update paused: ${message} \\w+\n$`))
    assert.match((await updateEnds('paused')).Message, new RegExp(`^${message} `))
    await lab.ok(1, 'service', 'rollback', '-d', 'web')
    await updateEnds('rollback_completed')
  })
  assert.deepEqual(report.failures, [])
  await hasStates('web', 'Running', 'Running', 'Running')
})

test('with order start-first a drained node keeps its task until another is healthy', async () => {
  await lab.ok(1, 'service', 'update', '-d', '--update-order', 'start-first', '--replicas', '1', 'web')
  await hasStates('web', 'Running')
  const running = ['service', 'ps', '--filter', 'desired-state=running', '--format', '{{.Node}}', 'web']
  const node = await lab.ok(1, ...running)
  const report = await underLoad(lab, { hosts: HOSTS, httpPort: 8080 }, async () => {
    await lab.ok(1, 'node', 'update', '--availability', 'drain', node)
    await eventually('it is empty', SOON_MS, async () => {
      const left = await lab.ok(
        Number(node.slice(1)),
        'ps',
        '-q',
        '--filter',
        'label=com.docker.swarm.service.name=web',
      )
      return left === '' || undefined
    })
  })
  assert.deepEqual(report.failures, [])
  assert.notEqual(await lab.ok(1, ...running), node)
  await lab.ok(1, 'node', 'update', '--availability', 'active', node)
})

test("a service uses its image's health check unless it is turned off", async () => {
  const file = join(lab.folder, 'checks.yaml')
  const changes = ['HEALTHCHECK --interval=200ms --start-period=1m CMD test -e /ok', 'CMD ["sleep", "1000"]'].flatMap(
    change => ['-c', change],
  )
  for (const host of HOSTS) await lab.ok(host, 'import', ...changes, join(lab.folder, 'busybox.tar'), 'checked')
  writeFileSync(
    file,
    `
version: "3.8"
services:
  own: { image: checked }
  off: { image: checked, healthcheck: { disable: true } }
  file: { image: busybox, command: sleep 1000, healthcheck: { test: ["CMD", "true"], interval: 200ms } }
`,
  )
  await lab.ok(1, 'stack', 'deploy', '-c', file, 'checks')
  await lab.ok(
    1,
    'service',
    'create',
    '-q',
    '--mode',
    'replicated-job',
    '--name',
    'job',
    '--health-cmd',
    'false',
    '--health-interval',
    '1h',
    'busybox',
    'true',
  )
  for (const service of ['off', 'file']) await hasStates(`checks_${service}`, 'Running')
  await hasStates('checks_own', 'Starting')
  assert.match((await tasksOf('job'))[0]?.CurrentState ?? '', /^Complete/)
})
