/**
 * The HTTP ingress loses no request and no WebSocket while tasks, proxies and hosts change. `HTTP_HANDOVERS=20` repeats
 * the updates that often (3 times otherwise), `HTTP_HANDOVER_RATE` sets requests a second (default 300).
 */
import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test, type TestContext } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { dispose } from '../../../support/dispose.ts'
import { echoService, underIngressLoad } from '../../../support/ingress-load.ts'
import type { IngressReport } from '../../../support/ingress-load-main.ts'
import { Lab } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const HOSTS = [1, 2, 3]
const TIMES = Number(process.env['HTTP_HANDOVERS'] ?? 3)
const PER_SECOND = Number(process.env['HTTP_HANDOVER_RATE'] ?? 300)
const WEB_SOCKETS = 20
const SOON_MS = 60_000
const SOME_REQUESTS_MS = 2_000
/** Requests that a host may have got when it is lost. */
const UNDER_WAY_MAX = 20
let lab: Lab
before(async () => {
  lab = await Lab.up('shoalhttphand', HOSTS.length)
  await lab.form(HOSTS.length, HOSTS.length)
})
after(async () => {
  await dispose(lab)
})

const addressOf = (host: number): string => `10.99.0.${host}`

async function serve(name: string, ...flags: readonly string[]): Promise<void> {
  const labels = { 'shoal.http': `${name}.test`, 'shoal.http.port': '8080', 'shoal.http.tls': 'off' }
  const pairs = Object.entries(labels).flatMap(([label, value]) => ['--label', `${label}=${value}`])
  await lab.ok(1, 'service', 'create', '-q', '--name', name, ...pairs, ...flags, ...echoService())
  for (const host of HOSTS)
    await eventually(`${name} by h${host}`, SOON_MS, async () => {
      const answer = await lab.lab('client', 'curl', '-sf', '-m', '5', '-H', `Host: ${name}.test`, `${addressOf(host)}`)
      return answer.status === 0 ? true : undefined
    })
}

async function underLoad(t: TestContext, action: Parameters<typeof underIngressLoad>[2]): Promise<IngressReport> {
  const names = ['web.test', 'talk.test'] as const
  const addresses = HOSTS.map(addressOf)
  const options = { addresses, perSecond: PER_SECOND, webSockets: WEB_SOCKETS, names }
  const report = await underIngressLoad(lab, options, action)
  const { answers, ...seen } = report
  t.diagnostic(`${Object.keys(answers).length} tasks, ${JSON.stringify(seen)}`)
  return report
}

async function loseNothing(t: TestContext, action: () => Promise<void>): Promise<void> {
  const { failures, lostWebSockets, webSockets } = await underLoad(t, action)
  assert.deepEqual(
    { failures, lostWebSockets, webSockets },
    { failures: [], lostWebSockets: [], webSockets: WEB_SOCKETS },
  )
}

test('running tasks are replaced once when their service gets its first route', async () => {
  await lab.ok(1, 'service', 'create', '-q', '--name', 'first', '--replicas', '2', ...echoService())
  const turnedOn = await lab.shoal(1, 'swarm', 'update', '--http-ingress')
  assert.equal(turnedOn.status, 0, turnedOn.stderr)
  const tasks = async (): Promise<number> => (await lab.ok(1, 'service', 'ps', '-q', 'first')).split('\n').length
  const label = async (...labels: readonly string[]): Promise<void> => {
    await lab.ok(1, 'service', 'update', '-q', ...labels.flatMap(each => ['--label-add', each]), 'first')
  }
  assert.equal(await tasks(), 2)
  await label('shoal.http=first.test', 'shoal.http.port=8080', 'shoal.http.tls=off')
  assert.equal(await tasks(), 4)
  await label('shoal.http=second.test')
  assert.equal(await tasks(), 4)
  await lab.ok(1, 'service', 'rm', 'first')
})

test('rolling updates and a drained host lose no request and no WebSocket', async t => {
  // Their hosts stay, so that only the proxies could lose them.
  await serve('talk', '--replicas', '2', '--constraint', 'node.hostname!=h2')
  await serve('web', '--replicas', '6', '--update-parallelism', '2', '--update-monitor', '100ms')
  await loseNothing(t, async () => {
    for (let time = 0; time < TIMES; time++) {
      const order = time % 2 === 0 ? 'start-first' : 'stop-first'
      await lab.ok(1, 'service', 'update', '-q', '--force', '--update-order', order, 'web')
    }
    await lab.ok(1, 'node', 'update', '--availability', 'drain', 'h2')
    await eventually('h2 is empty and the service whole', SOON_MS, async () => {
      const left = await lab.ok(1, 'node', 'ps', '-q', '--filter', 'desired-state=running', 'h2')
      const running = await lab.ok(1, 'service', 'ls', '--filter', 'name=web', '--format', '{{.Replicas}}')
      return left === '' && running === '6/6' ? true : undefined
    })
    await lab.ok(1, 'node', 'update', '--availability', 'active', 'h2')
  })
})

test('an upload waits for a busy task, a download for a busy client, and an idle connection stays', async () => {
  const script = `sleep 5; size=$(head -c $CONTENT_LENGTH | wc -c); echo; echo $size`
  const server =
    'mkdir -p /w/cgi-bin; head -c 30000000 /dev/zero >/w/large; echo up >/w/index.html; ' +
    `printf '#!/bin/sh\\n%s\\n' "$SCRIPT" >/w/cgi-bin/x; chmod +x /w/cgi-bin/x; exec httpd -f -h /w`
  const labels = ['shoal.http=busy.test', 'shoal.http.port=80', 'shoal.http.tls=off'].flatMap(each => ['-l', each])
  const flags = ['-q', '--init', '--no-resolve-image', '--name', 'busy', '-e', `SCRIPT=${script}`, ...labels]
  await lab.ok(1, 'service', 'create', ...flags, 'busybox', 'sh', '-c', server)
  const client = async (command: string): Promise<string> =>
    (await lab.lab('client', 'bash', '-c', command)).stdout.trim()
  const curl = `curl -s -m 60 -H 'Host: busy.test' ${addressOf(1)}`
  await eventually('it answers', SOON_MS, async () => (await client(curl)) === 'up' || undefined)
  const ask = String.raw`printf 'GET / HTTP/1.1\r\nHost: busy.test\r\n%b\r\n'`
  const askTwice = String.raw`${ask}; sleep 5; ${ask} 'Connection: close\r\n'`
  const results = await Promise.all([
    client(`head -c 30000000 /dev/zero | ${curl}/cgi-bin/x -H Expect: --data-binary @-`),
    client(`${curl}/large | { sleep 5; wc -c; }`),
    client(`exec 3<>/dev/tcp/${addressOf(1)}/80; { ${askTwice}; } >&3; grep -c ^up <&3`),
  ])
  assert.deepEqual(results, ['30000000', '30000000', '2'])
  await lab.ok(1, 'service', 'rm', 'busy')
})

/** Processes of a host's proxy. Old workers go on while they have WebSockets. */
function proxyOf(host: number): { readonly keepers: readonly number[]; readonly masters: readonly number[] } {
  const config = join(lab.folder, `h${host}`, 'exec/http-ingress/haproxy.cfg')
  const all = readdirSync('/proc')
    .filter(name => /^\d+$/.test(name))
    .flatMap(pid => {
      const [command = '', stat = ''] = ['cmdline', 'stat'].map(file => readProc(`/proc/${pid}/${file}`))
      return command.includes(config) ? [{ pid: Number(pid), command, parent: Number(stat.split(' ')[3]) }] : []
    })
  const keepers = all.filter(({ command }) => command.includes('--listen')).map(({ pid }) => pid)
  const proxies = all.filter(({ pid }) => !keepers.includes(pid))
  const masters = proxies.filter(({ parent }) => !proxies.some(({ pid }) => pid === parent)).map(({ pid }) => pid)
  return { keepers, masters }
}

function readProc(path: string): string {
  try {
    return readFileSync(path, 'utf8')
  } catch {
    return '' // It has just ended.
  }
}

async function untilWhole(host: number, killed: readonly number[]): Promise<void> {
  await eventually(`h${host} has one keeper and one proxy`, SOON_MS, async () => {
    const { keepers, masters } = proxyOf(host)
    const isNew = [...keepers, ...masters].every(pid => !killed.includes(pid))
    return keepers.length === 1 && masters.length === 1 && isNew ? true : undefined
  })
}

test('a killed keeper, daemon or leading manager costs no request and no WebSocket, and no reload', async t => {
  const { masters } = proxyOf(1)
  await loseNothing(t, async () => {
    const { keepers } = proxyOf(1)
    process.kill(keepers[0] ?? 0, 'SIGKILL')
    await untilWhole(1, keepers)
    process.kill(lab.pid(1, 'daemon'), 'SIGKILL')
    // Nobody watches the keeper now.
    const [orphaned = 0] = proxyOf(1).keepers
    process.kill(orphaned, 'SIGKILL')
    await lab.start(1)
    await untilWhole(1, [orphaned])
    const leaders = await lab.ok(2, 'node', 'ls', '--format', '{{.Hostname}} {{.ManagerStatus}}')
    const leader = Number(/^h(\d) Leader$/m.exec(leaders)?.[1])
    process.kill(lab.pid(leader, 'manager'), 'SIGKILL')
    await eventually('a manager leads', SOON_MS, async () => (await lab.ok(2, 'node', 'ls', '-q')) || undefined)
  })
  assert.deepEqual(proxyOf(1).masters, masters)
})

test('a killed proxy cuts its connections, and refuses none', async t => {
  const { failures } = await underLoad(t, async () => {
    const { masters } = proxyOf(1)
    await sleep(SOME_REQUESTS_MS)
    process.kill(masters[0] ?? 0, 'SIGKILL')
    await untilWhole(1, masters)
    await sleep(SOME_REQUESTS_MS)
  })
  assert.deepEqual(
    failures.filter(failure => !/10\.99\.0\.1: Error: (?:read ECONNRESET|socket hang up)/.test(failure)),
    [],
  )
})

test('a lost host costs only the requests that it had got and that may not be repeated', async t => {
  await lab.ok(1, 'service', 'update', '-q', '--force', 'web')
  const there = (await lab.ok(3, 'ps', '--format', '{{.ID}}')).split('\n')
  const { failures, lostWebSockets } = await underLoad(t, async leave => {
    leave(addressOf(3))
    await lab.lab('cut', '3')
    await eventually('its tasks run elsewhere', SOON_MS, async () => {
      const running = await lab.ok(1, 'node', 'ps', '-q', '--filter', 'desired-state=running', 'h3')
      return running === '' ? true : undefined
    })
  })
  assert.ok(failures.length <= UNDER_WAY_MAX, failures.join('\n'))
  assert.deepEqual(
    failures.filter(failure => !failure.includes('POST') || failure.includes('AbortError')),
    [],
  )
  assert.deepEqual(
    lostWebSockets.filter(lost => !there.some(task => lost.includes(task))),
    [],
  )
})
