/** A route of the HTTP ingress moves without a failed request, and one that HAProxy refuses fails alone. */
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { renderProxyConfig } from '../../../../src/features/ingress/node/proxy/proxy-config.ts'
import { ConfigValidator } from '../../../../src/features/ingress/node/proxy/config-validator.ts'
import { certificatePair } from '../../../support/certificate-pair.ts'
import { dispose } from '../../../support/dispose.ts'
import { echoService, underIngressLoad } from '../../../support/ingress-load.ts'
import { IngressWorld } from '../../../support/ingress-world.ts'
import { Lab, run } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const HOSTS = [1, 2]
const SOON_MS = 60_000
const ROUTE = ['shoal.http=app.test', 'shoal.http.port=8080', 'shoal.http.tls=off']
let lab: Lab
before(async () => {
  lab = await Lab.up('shoalroutes', HOSTS.length)
  await lab.form(HOSTS.length, 1)
  const { status, stderr } = await lab.shoal(1, 'swarm', 'update', '--http-ingress', 'true')
  assert.equal(status, 0, stderr)
})
after(async () => dispose(lab))

/** Its tasks answer with the name of their stack. */
async function deploy(stack: string, labels: readonly string[], replicas: number): Promise<void> {
  const flags = [...ROUTE, `com.docker.stack.namespace=${stack}`, ...labels].flatMap(label => ['-l', label])
  const more = ['--name', `${stack}_web`, '--hostname', stack, '--replicas', String(replicas)]
  await lab.ok(1, 'service', 'create', '-d', ...more, ...flags, ...echoService())
}

async function untilServed(stack: string): Promise<void> {
  for (const host of HOSTS)
    await eventually(`${stack} by h${host}`, SOON_MS, async () => {
      const { stdout } = await lab.lab('client', 'curl', '-s', '-m', '5', '-H', 'Host: app.test', `10.99.0.${host}`)
      return stdout === stack || undefined
    })
}

async function remove(stack: string): Promise<void> {
  await lab.ok(1, 'stack', 'rm', stack)
  for (const host of HOSTS)
    await eventually(`${stack} has left h${host}`, SOON_MS, async () =>
      (await lab.ok(host, 'ps', '-q', '-f', `name=${stack}_web`)) === '' ? true : undefined,
    )
}

test('a name moves from stack to stack without a failed request, by a takeover and by weights', async t => {
  await deploy('blue', [], 1)
  await untilServed('blue')
  const load = { addresses: HOSTS.map(host => `10.99.0.${host}`), perSecond: 100, webSockets: 0 }
  const { failures, answers } = await underIngressLoad(lab, { ...load, names: ['app.test', 'app.test'] }, async () => {
    await deploy('green', ['shoal.takes-routes-from=blue_web', 'shoal.http.weight=1'], 1)
    await untilServed('green')
    await remove('blue')
    // Without a task it gets no share, whatever its weight.
    await deploy('red', ['shoal.http.weight=100'], 0)
    await lab.ok(1, 'service', 'update', '-q', '--replicas', '1', 'red_web')
    await untilServed('red')
    await remove('green')
  })
  t.diagnostic(JSON.stringify(answers))
  assert.deepEqual([failures, Object.keys(answers).sort()], [[], ['blue', 'green', 'red']])
})

test('a rollback does not take a name back that another service has by now', async () => {
  await lab.ok(1, 'service', 'update', '-d', '--label-add', 'shoal.http=red.test', 'red_web')
  await deploy('grey', [], 0)
  const { status, stderr } = await lab.docker(1, 'service', 'rollback', '-d', 'red_web')
  assert.equal(status, 1)
  assert.match(stderr, /cannot roll back to the previous spec: service grey_web has the route app.test\/ already/)
})

test('beside a certificate that HAProxy refuses, routes go on changing and a killed HAProxy starts again', async t => {
  await using world = await IngressWorld.start('shoalportinuse')
  world.spawn(process.execPath, '-e', `require('http').createServer((_, answer) => answer.end('up')).listen(8080)`)
  const untilUp = async (host: string): Promise<unknown> =>
    eventually(host, SOON_MS, async () => {
      const curl = ['curl', '-sk', '-m', '5', '--noproxy', '*', '--resolve', `${host}:443:127.0.0.1`, `https://${host}`]
      return (await run('ip', ['netns', 'exec', world.name, ...curl])).stdout === 'up' || undefined
    })
  const weakChain = certificatePair('ca.test', 'rsa:1024').replace(/-----BEGIN PRIVATE[^]*END PRIVATE KEY-----\n/, '')
  const certificates: Record<string, string> = {}
  const add = async (host: string, chain = ''): Promise<void> => {
    certificates[host] = certificatePair(host) + chain
    await world.serve(Object.fromEntries(Object.keys(certificates).map(each => [each, ['127.0.0.1']])), certificates)
  }
  await add('first.test')
  // As if it had passed its trial.
  const untried = t.mock.method(
    ConfigValidator.prototype,
    'accepted',
    async (...args: Parameters<typeof renderProxyConfig>) => renderProxyConfig(...args),
  )
  await assert.rejects(add('weak.test', weakChain), { code: 'http-proxy-failed', message: /weak.test.pem/ })
  untried.mock.restore()
  assert.doesNotMatch(readFileSync(join(world.files, 'certificates.list'), 'utf8'), /weak/)
  await add('later.test')
  assert.match(world.ingress.faults.join('\n'), /^weak.test has no HTTPS, .*HAProxy refuses it: .*weak.test.pem.*$/)
  await untilUp('later.test')
  const pidFile = join(world.files, 'haproxy.pid')
  const pid = readFileSync(pidFile, 'utf8')
  writeFileSync(pidFile, '')
  process.kill(Number(pid), 'SIGKILL')
  await eventually('another HAProxy', SOON_MS, async () => readFileSync(pidFile, 'utf8') !== '' || undefined)
  for (const host of ['first.test', 'later.test']) await untilUp(host)
})
