/** Updates of services without health checks, under load through the HTTP ingress of three managers. */
import assert from 'node:assert/strict'
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { ApiClient } from '../../../../src/client/api-client.ts'
import { dispose } from '../../../support/dispose.ts'
import type { IngressReport } from '../../../support/ingress-load-main.ts'
import { underIngressLoad } from '../../../support/ingress-load.ts'
import { Lab, type Output } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const WAIT_MS = 120_000
const HOSTS = [1, 2, 3]
/** Answers with its VERSION; with STATUS if that is set, while it warms up, or while its database is down. */
const APP = `
mkdir -p /www/cgi-bin
cat >/www/cgi-bin/index.cgi <<'END'
#!/bin/sh
cat >/dev/null
: >/asked
status=$STATUS
[ -e /warm ] || status=503
[ ! -e /app/$NAME.down ] || status=500
printf 'HTTP/1.0 %s X\\r\\n%bContent-Length: %s\\r\\n\\r\\n%s' "\${status:-200}" "$HEADER" "\${#VERSION}" "$VERSION"
END
chmod +x /www/cgi-bin/index.cgi
# The warm-up counts from the first request, which a busy machine may delay.
warm_up() { until [ -e /asked ]; do sleep 0.2; done; sleep "$WARM_UP"; touch /warm; }
if [ -n "$WARM_UP" ]; then warm_up & else touch /warm; fi
sleep "\${START:-0}"
exec httpd -f -h /www -p "\${LISTEN:-80}"
`
let lab: Lab
before(async () => {
  lab = await Lab.up('shoalsafer', HOSTS.length)
  await lab.form(HOSTS.length, HOSTS.length)
  mkdirSync(appFile(''))
  writeFileSync(appFile('run'), APP)
  succeeded(await lab.shoal(1, 'swarm', 'update', '--http-ingress=true'))
})
after(async () => {
  await dispose(lab)
})

const appFile = (name: string): string => join(lab.folder, 'app', name)
const api = (host: number): ApiClient => new ApiClient({ kind: 'unix', path: lab.socket(host) })

function succeeded({ status, stdout, stderr }: Output): string {
  assert.equal(status, 0, stdout + stderr)
  return stdout + stderr
}

function failed({ status, stdout, stderr }: Output): string {
  assert.equal(status, 1, stdout + stderr)
  return stderr
}

interface Version {
  readonly env?: Readonly<Record<string, string | number>>
  readonly labels?: Readonly<Record<string, string>>
  readonly update?: Readonly<Record<string, string>>
  readonly replicas?: number
  /** The only node that may run it. */
  readonly node?: string
  /** Published by the routing mesh, instead of a route. */
  readonly port?: number
}

/** Deploys the stack NAME with the service NAME_web at NAME.test, and waits for the result. */
async function deploy(name: string, version: string, settings: Version = {}, ...flags: string[]): Promise<Output> {
  const { env, labels, update, replicas = 2, node, port } = settings
  const route = { 'shoal.http': `${name}.test`, 'shoal.http.port': '80', 'shoal.http.tls': 'off' }
  const web = {
    image: 'busybox',
    init: true,
    command: ['sh', '/app/run'],
    environment: { NAME: name, VERSION: version, ...env },
    volumes: [`${appFile('')}:/app:ro`],
    ...(port !== undefined && { ports: [`${port}:80`] }),
    deploy: {
      replicas,
      placement: { constraints: node === undefined ? [] : [`node.hostname == ${node}`] },
      labels: { ...(port === undefined && route), ...labels },
      update_config: { order: 'start-first', ...update },
      rollback_config: { order: 'start-first' },
    },
  }
  const file = join(lab.folder, `${name}.yaml`)
  writeFileSync(file, JSON.stringify({ services: { web } }))
  return lab.shoal(1, 'stack', 'deploy', '--detach=false', '--resolve-image=never', '-c', file, ...flags, name)
}

async function underLoad(name: string, action: () => Promise<unknown>, port = 80): Promise<IngressReport> {
  const addresses = HOSTS.map(host => `10.99.0.${host}`)
  const load = { addresses, port, perSecond: 8, webSockets: 0, names: [`${name}.test`, ''] as const }
  return underIngressLoad(lab, load, async () => void (await action()))
}

async function statusOf(
  name: string,
  host = 1,
): Promise<{ readonly State?: string | null; readonly Message?: string | null }> {
  return (await api(host).get(`/services/${name}_web`)).UpdateStatus ?? {}
}

async function untilState(name: string, state: string, host = 1): Promise<void> {
  await eventually(
    `${name} is ${state}`,
    WAIT_MS,
    async () => (await statusOf(name, host)).State === state || undefined,
    300,
  )
}

async function troublesOf(name: string): Promise<readonly string[]> {
  const { Troubles } = await api(1).get('/shoal/troubles')
  return Troubles.filter(({ Subject }) => Subject.Name.startsWith(name)).map(each => `${each.Title}: ${each.Cause}`)
}

async function untilTrouble(name: string, text: RegExp): Promise<void> {
  await eventually(
    'the trouble',
    WAIT_MS,
    async () => (assert.match((await troublesOf(name)).join('\n'), text), true),
    500,
  )
}

const COUNTS = String.raw`\d+ of its last \d+ responses through the ingress had a status from 500`
const BROKEN = { env: { STATUS: 500 }, labels: { 'shoal.update.warm-up': '2s' } }

describe('side by side', { concurrency: 3 }, () => {
  test('a version that answers 500 is rolled back, and the deployment and the troubles say why', async () => {
    const update = { failure_action: 'rollback' }
    succeeded(await deploy('broken', 'v1', { update }))
    await underLoad('broken', async () => {
      // The errors of the first must not pass for those of the old version.
      for (const version of ['v2', 'v3']) {
        const said = failed(await deploy('broken', version, { ...BROKEN, update }))
        assert.match(said, new RegExp(`update rolled back due to HTTP errors of task \\w+: ${COUNTS}[^]*\nRemedy: `))
      }
    })
    assert.match((await statusOf('broken')).Message ?? '', /^rollback completed; .* HTTP errors of task/)
    await untilTrouble('broken', new RegExp(`was rolled back: .* serving: A new task failed: ${COUNTS}`))
  })

  test('a pause for errors can be resumed, and the rollback of a stack to such a version is not judged', async () => {
    succeeded(await deploy('accept', 'v1', { replicas: 1 }))
    await underLoad('accept', async () => {
      assert.match(failed(await deploy('accept', 'v2', { ...BROKEN, replicas: 1 })), /update paused due to HTTP errors/)
      await untilTrouble('accept', new RegExp(`is paused: .* serving: A new task failed: ${COUNTS}`))
      succeeded(await lab.shoal(1, 'service', 'resume', 'accept_web'))
      await untilState('accept', 'completed')
      succeeded(await deploy('accept', 'v3', { replicas: 1 }))
      succeeded(await lab.shoal(1, 'stack', 'rollback', '--detach=false', 'accept'))
    })
  })

  test('a new version is not blamed while the old one fails too', async () => {
    succeeded(await deploy('outage', 'v1'))
    writeFileSync(appFile('outage.down'), '')
    const { answers, failures } = await underLoad('outage', async () => {
      await eventually('errors of v1', WAIT_MS, async () => {
        const log = succeeded(await lab.shoal(1, 'ingress', 'logs', '--status', '500', 'outage_web'))
        return log.includes('outage_web.') || undefined
      })
      succeeded(await deploy('outage', 'v2', { labels: BROKEN.labels }))
    })
    assert.deepEqual([answers, failures.some(text => text.includes('500 v2'))], [{}, true])
    rmSync(appFile('outage.down'))
  })

  test('a warm-up, a maintenance page of the application and a service with the label do not fail', async () => {
    succeeded(await deploy('fair', 'v1', { replicas: 1 }))
    const { failures, answers } = await underLoad('fair', async () => {
      const labels = { 'shoal.update.warm-up': '60s' }
      succeeded(await deploy('fair', 'v2', { replicas: 1, labels, env: { WARM_UP: 7 } }))
      const env = { STATUS: 503, HEADER: String.raw`Retry-After: 60\r\n` }
      succeeded(await deploy('fair', 'v3', { ...BROKEN, replicas: 1, env }))
      succeeded(await deploy('fair', 'v4', { replicas: 1 }))
      const off = { ...BROKEN.labels, 'shoal.update.check-responses': 'false' }
      succeeded(await deploy('fair', 'v5', { ...BROKEN, replicas: 1, labels: off }))
    })
    assert.deepEqual(Object.keys(answers).sort(), ['v1', 'v2', 'v4'])
    for (const seen of ['503 v2', '503 v3', '500 v5'])
      assert(
        failures.some(text => text.includes(seen)),
        seen,
      )
  })

  for (const [name, port] of [['routed'], ['mesh', 8080]] as const)
    test(`a ${name} service that starts slowly loses no request, nor by a version that listens elsewhere`, async () => {
      const one = { replicas: 1, ...(port !== undefined && { port }) }
      succeeded(await deploy(name, 'v1', one))
      const update = async (): Promise<void> => {
        succeeded(await deploy(name, 'v2', { ...one, env: { START: 3 } }))
        const wrong = { ...one, env: { LISTEN: '127.0.0.1:80' }, labels: { 'shoal.update.listen-timeout': '3s' } }
        const said = failed(await deploy(name, 'v3', wrong, '--rollback-on-failure'))
        assert.match(said, /no connection to port 80 within 3 s: it listens on 127\.0\.0\.1:80/)
      }
      const { failures, answers } = await underLoad(name, update, port)
      assert.deepEqual([failures, Object.keys(answers).sort()], [[], ['v1', 'v2']])
    })

  test('the only task, stopped first, fails its update if it never listens', async () => {
    const one = { replicas: 1, update: { order: 'stop-first' } }
    succeeded(await deploy('deaf', 'v1', one))
    await underLoad('deaf', async () => {
      const labels = { ...BROKEN.labels, 'shoal.update.listen-timeout': '3s' }
      assert.match(failed(await deploy('deaf', 'v2', { ...one, labels, env: { LISTEN: 81 } })), new RegExp(COUNTS))
    })
  })

  test('an update pauses after one task without a failure or a trouble, and its rollback does not', async () => {
    const three = { replicas: 3, labels: { 'shoal.update.pause-after': '1' }, update: { monitor: '1s' } }
    succeeded(await deploy('canary', 'v1', three))
    const said = succeeded(await deploy('canary', 'v2', three, '--rollback-on-failure'))
    assert.match(said, /canary_web: 1 of 3, paused\n[^]*shoal service resume canary_web\n.*shoal stack rollback canary/)
    assert.equal((await statusOf('canary')).Message, 'update paused on request after 1 of 3 tasks')
    assert.deepEqual(await troublesOf('canary'), [])
    succeeded(await lab.shoal(1, 'service', 'resume', 'canary_web'))
    await untilState('canary', 'completed')
    assert.doesNotMatch(succeeded(await lab.shoal(1, 'stack', 'rollback', '--detach=false', 'canary')), /paused/)
    const flags = ['--force', '--update-pause-after', '2', 'canary_web']
    assert.match(
      succeeded(await lab.shoal(1, 'service', 'update', ...flags)),
      /2 out of 3[^]*service rollback canary_web/,
    )
  })

  test('a rollback skips a version that was replaced during its pause', async () => {
    const paused = { labels: { 'shoal.update.pause-after': '1' }, update: { monitor: '1s' } }
    for (const version of ['v1', 'v2', 'v3']) succeeded(await deploy('twice', version, paused))
    const specOf = (which: string) => lab.ok(1, 'service', 'inspect', '-f', `{{json .${which}}}`, 'twice_web')
    assert.match(await specOf('PreviousSpec'), /=v1"/)
    succeeded(await lab.shoal(1, 'stack', 'rollback', '--detach=false', 'twice'))
    assert.match(await specOf('Spec'), /=v1"/)
  })

  test('a pause by hand ends the waiting command with status 1, as in 0.1.0, and is not rolled back', async () => {
    const slow = { update: { delay: '1h' } }
    succeeded(await deploy('held', 'v1', slow))
    const waiting = deploy('held', 'v2', slow, '--rollback-on-failure')
    await untilState('held', 'updating')
    succeeded(await lab.shoal(1, 'service', 'pause', 'held_web'))
    assert.match(failed(await waiting), /shoal service resume held_web/)
    assert.equal((await statusOf('held')).State, 'paused')
  })
})

test('an update waits for a node that is late in sending requests to the new task', async t => {
  // The frozen node must not be marked down meanwhile.
  await lab.ok(1, 'swarm', 'update', '--dispatcher-heartbeat', '20s')
  t.after(async () => lab.ok(1, 'swarm', 'update', '--dispatcher-heartbeat', '5s'))
  const settings = { replicas: 1, node: 'h1' }
  succeeded(await deploy('late', 'v1', settings))
  const load = { addresses: ['10.99.0.3'], perSecond: 8, webSockets: 0, names: ['late.test', ''] as const }
  await underIngressLoad(lab, load, async () => {
    const deployed = deploy('late', 'v2', { ...BROKEN, ...settings, env: { ...BROKEN.env, START: 2 } })
    const untilTwo = async (...states: readonly string[]): Promise<unknown> => {
      const haveState = async (): Promise<true | undefined> => {
        const tasks = await api(1).get('/tasks', { filters: JSON.stringify({ service: ['late_web'] }) })
        return tasks.filter(({ Status }) => states.includes(Status?.State ?? '')).length === 2 || undefined
      }
      return eventually(`two tasks are ${states.join(' or ')}`, WAIT_MS, haveState, 100)
    }
    await untilTwo('starting', 'running')
    const daemon = lab.pid(3, 'daemon')
    process.kill(daemon, 'SIGSTOP')
    try {
      await untilTwo('running')
      // Longer than the monitor period.
      await sleep(7_000)
    } finally {
      process.kill(daemon, 'SIGCONT')
    }
    assert.match(failed(await deployed), /update paused due to HTTP errors/)
  })
})

test('a new leader finishes the judgement', async () => {
  succeeded(await deploy('leader', 'v1', { replicas: 1 }))
  const leader = Number((await api(1).get('/shoal/troubles')).Cluster?.Leader.slice(1))
  const other = (leader % HOSTS.length) + 1
  await underLoad('leader', async () => {
    succeeded(await lab.shoal(1, 'service', 'update', '-d', '--env-add', 'STATUS=500', 'leader_web'))
    await eventually(
      'the doubt',
      WAIT_MS,
      async () => (await statusOf('leader')).Message?.includes('waits') || undefined,
    )
    process.kill(lab.pid(leader, 'manager'), 'SIGKILL')
    await untilState('leader', 'paused', other)
  })
  assert.match((await statusOf('leader', other)).Message ?? '', new RegExp(COUNTS))
})
