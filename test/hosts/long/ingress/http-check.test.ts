/** `shoal ingress check` and `shoal ingress logs` in a cluster of a manager and a worker. */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import type { AccessLogEntry, IngressCheckReport } from '../../../../src/features/ingress/model.ts'
import { dispose } from '../../../support/dispose.ts'
import { Lab, type Output } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const SOON_MS = 60_000
let lab: Lab
before(async () => {
  lab = await Lab.up('shoalhttpcheck', 2)
  await lab.form(2, 1)
  assert.match((await ingress('logs')).stderr, /the HTTP ingress is off/)
  await lab.shoal(1, 'swarm', 'update', '--http-ingress', 'true')
  await Promise.all([
    serve('web', '8080'),
    serve('wrong', '80'),
    serve('local', '127.0.0.1:8080', 'h1'),
    serve('guarded', '8080', 'h2', 'shoal.http.allow=192.0.2.1'),
    serve('hidden', '80', 'h2', 'shoal.http.allow=192.0.2.1'),
  ])
})
after(async () => {
  await dispose(lab)
})

/** Within the lab, where no name server answers. */
async function ingress(...args: readonly string[]): Promise<Output> {
  return lab.lab('client', join(process.cwd(), 'deploy/bin/shoal'), '-H', `unix://${lab.socket(1)}`, 'ingress', ...args)
}

/** Its label always names port 8080. */
async function serve(name: string, listen: string, node = 'h2', ...more: readonly string[]): Promise<void> {
  const labels = [`shoal.http=${name}.test`, 'shoal.http.port=8080', 'shoal.http.tls=off', ...more]
  const flags = ['--name', name, '--constraint', `node.hostname==${node}`, ...labels.flatMap(each => ['--label', each])]
  const script = `mkdir /www; echo hello > /www/index.html; exec httpd -f -h /www -p ${listen}`
  await lab.ok(1, 'service', 'create', '-qd', '--init', '--no-resolve-image', ...flags, 'busybox', 'sh', '-c', script)
}

async function untilCheck(host: string, status: number, pattern: RegExp): Promise<string> {
  return eventually(`the check of ${host}`, SOON_MS, async () => {
    const checked = await ingress('check', host)
    assert.match(checked.stdout + checked.stderr, pattern)
    assert.equal(checked.status, status, checked.stdout)
    return checked.stdout
  })
}

async function get(node: number, host: string, path: string): Promise<void> {
  await lab.lab('client', 'curl', '-s', '-m', '20', '-u', 'ada:secret', '-H', `Host: ${host}`, `10.99.0.${node}${path}`)
}

async function untilLogged(count: number, ...args: readonly string[]): Promise<readonly AccessLogEntry[]> {
  return eventually(`${count} requests in the log`, SOON_MS, async () => {
    const { stdout, stderr, status } = await ingress('logs', '--format', 'json', ...args)
    assert.equal(status, 0, stderr)
    const lines = stdout.split('\n').filter(line => line !== '')
    assert.equal(lines.length, count, stdout)
    return lines.map(line => JSON.parse(line) as AccessLogEntry)
  })
}

test('a check shows what each node got, and takes a guard for no fault', async t => {
  t.diagnostic(
    await untilCheck('web.test', 0, /^http:\/\/web\.test\/ +h1,h2 +200 +\d+ms +a task of web +-\n\nNothing is wrong/m),
  )
  await untilCheck('guarded.test', 0, /^http:\/\/guarded\.test\/ +h1,h2 +403 +\d+ms +the proxy/m)
  const { Answers } = JSON.parse((await ingress('check', '--format', 'json', 'web.test')).stdout) as IngressCheckReport
  assert.deepEqual(
    Answers.map(({ Node, Status, Task }) => `${Node} ${Status} ${Task.slice(0, 6)}`),
    ['h1 200 web.1.', 'h2 200 web.1.'],
  )
})

test('a wrong port is found, also behind a guard, with the port on which the tasks listen', async t => {
  const refusal = /refuse connections on port 8080: they listen on 80 \(\w+\.1\.\w+; through h1, h2\)/
  const said = await untilCheck('wrong.test', 1, refusal)
  t.diagnostic(said)
  assert.match(said, /Remedy: shoal service update --label-add shoal\.http\.port=80 wrong$/m)
  await untilCheck('hidden.test', 1, refusal)
  await untilCheck('local.test', 1, /they listen on 127\.0\.0\.1 only/)
  await eventually('the list', SOON_MS, async () => {
    const { stdout } = await ingress('ls')
    assert.match(stdout, /^wrong\.test .* 1\/1 +off +port closed$/m)
    assert.match(stdout, /^web\.test .* ready$/m)
    return true
  })
})

test('the log merges the nodes by time, filters, and says why a request failed', async t => {
  const since = ['--since', new Date().toISOString()]
  await get(2, 'web.test', '/?token=secret')
  await get(1, 'web.test', '/missing')
  await get(2, 'wrong.test', '/')
  await get(1, 'none.test', '/')
  const all = await untilLogged(4, ...since)
  assert.deepEqual(
    all.map(({ Node, Host, Path, Status, Service }) => `${Node} ${Host}${Path} ${Status} ${Service}`),
    ['h2 web.test/ 200 web', 'h1 web.test/missing 404 web', 'h2 wrong.test/ 503 wrong', 'h1 none.test/ 404 '],
  )
  assert.match(all[0]?.Task ?? '', /^web\.1\.\w+$/)
  assert.doesNotMatch(JSON.stringify(all), /secret|ada/)
  assert.deepEqual(await untilLogged(2, ...since, 'web'), all.slice(0, 2))
  assert.deepEqual(await untilLogged(1, ...since, 'WRONG.test'), [all[2]])
  assert.deepEqual(await untilLogged(2, ...since, '--node', 'h1'), [all[1], all[3]])
  assert.deepEqual(await untilLogged(2, '--tail', '2'), all.slice(2))
  assert.deepEqual(await untilLogged(1, ...since, '--until', all[0]?.Time ?? ''), [all[0]])
  const { stdout } = await ingress('logs', ...since, '--status', '5xx')
  t.diagnostic(stdout)
  assert.match(stdout, /^\S+Z h2 \S+ GET wrong\.test\/ 503 \d+B \d+ms wrong\S* \((?:the task refused|no task).*\)\n$/)
  assert.match((await ingress('logs', '--status', '6xx')).stderr, /a status such as 404 or 5xx/)
  assert.match((await ingress('logs', '--node', 'h9')).stderr, /h9 not found/)
})

test('a node without its daemon is named, and what it served meanwhile is followed when it is back', async t => {
  const args = ['-H', `unix://${lab.socket(1)}`, 'ingress', 'logs', '-f', '-n', '1', 'web']
  const follower = spawn('deploy/bin/shoal', args, { stdio: ['ignore', 'pipe', 'pipe'] })
  t.after(() => follower.kill())
  let said = ''
  for (const stream of [follower.stdout, follower.stderr])
    stream.on('data', (bytes: Buffer) => (said += bytes.toString()))
  const untilSaid = (pattern: RegExp): Promise<true> =>
    eventually(`${pattern}`, SOON_MS, async () => (assert.match(said, pattern), true as const))
  await untilSaid(/web\.test\/missing 404/)
  await get(2, 'web.test', '/before')
  await untilSaid(/h2 .*web\.test\/before 404/)
  process.kill(lab.pid(2, 'daemon'), 'SIGKILL')
  await get(2, 'web.test', '/meanwhile')
  await untilSaid(/warning: the log of node h2 cannot be read/)
  const read = await ingress('logs')
  assert.deepEqual([read.status, /the log of node h2 cannot be read/.test(read.stderr)], [1, true])
  await untilCheck('local.test', 1, /no request was made through h2: the node (?:does not answer|is down)/)
  await lab.start(2)
  await untilSaid(/h2 is read again/)
  await untilSaid(/h2 .*web\.test\/meanwhile 404 \S+ \S+ web\.1\./)
  t.diagnostic(said)
  assert.equal(said.split('/before').length, 2)
})
