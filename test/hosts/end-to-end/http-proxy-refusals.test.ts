/** What HAProxy refuses, though the managers let it pass, is left out alone. */
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { IngressFiles } from '../../../src/features/ingress/node/proxy/ingress-files.ts'
import type { IngressBackend, DesiredProxyState } from '../../../src/features/ingress/node/proxy/ingress-state.ts'
import { runtimeCommands } from '../../../src/features/ingress/node/proxy/runtime-updates.ts'
import type { RenderedProxyConfig } from '../../../src/features/ingress/node/proxy/proxy-config.ts'
import { ConfigValidator } from '../../../src/features/ingress/node/proxy/config-validator.ts'
import { createLinuxKernel } from '../../../agent/kernel/linux/linux-kernel.ts'
import { serverCertificateFault } from '../../../src/ca/server-certificate.ts'
import { certificatePair } from '../../support/certificate-pair.ts'
import { DecidingTask, EchoTask, LoopbackProxy, stateOf } from '../../support/loopback-proxy.ts'

const USERS = { users: ['ann:$1$saltsalt$9xy1btjgzLYfb7hivXtC//'] }
const LONG_HOST = `${`${'a'.repeat(62)}.`.repeat(4)}a`
const root = mkdtempSync(join(tmpdir(), 'shoal-refusals-'))
let task: EchoTask
before(async () => {
  task = await EchoTask.start('web')
})
after(async () => {
  await task[Symbol.asyncDispose]()
  rmSync(root, { recursive: true })
})

/** Trials by the real HAProxy in a plain folder. */
class Judge {
  runs = 0
  readonly #folder = mkdtempSync(join(root, 'proxy-'))
  readonly #files: IngressFiles
  readonly #trials: ConfigValidator

  constructor() {
    const { processes } = createLinuxKernel()
    this.#files = new IngressFiles(this.#folder, {
      mount: async () => {},
      unmount: async () => {},
      under: path => [path],
    })
    const run: typeof processes.run = async argv => {
      if (argv.includes('-c')) this.runs++
      return processes.run(argv)
    }
    this.#trials = new ConfigValidator({ run }, this.#files)
  }

  async accepted(state: DesiredProxyState): Promise<RenderedProxyConfig> {
    const listen = { http: '127.0.0.1:80', https: '127.0.0.1:443' }
    const paths = { folder: this.#folder, controlSocket: this.#files.path('control.sock'), listen }
    return this.#trials.accepted(state, paths, new Map())
  }

  /** The files must be such that HAProxy starts with them. */
  async loaded(state: DesiredProxyState): Promise<RenderedProxyConfig> {
    const accepted = await this.accepted(state)
    assert.deepEqual(readdirSync(this.#folder), [])
    await this.#files.write(accepted.files)
    const { status, stderr } = spawnSync('haproxy', ['-c', '-f', this.#files.path('haproxy.cfg')], { encoding: 'utf8' })
    assert.equal(status, 0, stderr)
    return accepted
  }
}

const good = (count: number): IngressBackend[] =>
  Array.from({ length: count }, (_, at) => task.serve(`good${at}.test`, { bodyMax: 1 + at }))

test('routes that HAProxy refuses are closed with its reason, and leave nothing in shared sections', async () => {
  const judge = new Judge()
  const bad = [
    task.serve('size.test', { auth: USERS, bodyMax: 1e22 }),
    // HAProxy names no line for this one.
    task.serve(
      'port.test',
      { forwardAuth: { address: `http://127.0.0.1:${task.port}/`, responseHeaders: [] } },
      { port: 0 },
    ),
    task.serve('text.test', { auth: USERS, responseHeaders: { A: '\n' } }),
  ]
  const { faults, files, servers } = await judge.loaded(stateOf([...good(8), ...bad]))
  assert.equal(faults.length, 3, faults.join('\n'))
  assert.match(faults[0] ?? '', /^size.test: size.test\/ is closed: HAProxy refuses it: .*1e\+22/)
  assert.match(faults[1] ?? '', /^port.test: port.test\/ is closed: HAProxy refuses it: .*port/)
  assert.match(faults[2] ?? '', /^text.test: text.test\/ is closed: .*control character/)
  assert.doesNotMatch(faults.join(), /descriptor|haproxy\.cfg|trial|ALERT/)
  assert.doesNotMatch(files['haproxy.cfg'] ?? '', /userlist|decider-/)
  assert.equal([...servers.values()].filter(([first]) => first?.address === '127.0.0.1').length, 8)

  const moved = [...good(8), ...bad].map(backend => ({ ...backend, addresses: ['127.0.0.2'] }))
  judge.runs = 0
  assert.deepEqual((await judge.accepted(stateOf(moved))).faults, faults)
  assert.equal(judge.runs, 0)
  assert.deepEqual((await judge.accepted(stateOf([...good(9), ...bad]))).faults, faults)
  assert.equal(judge.runs, 1)
  assert.deepEqual((await judge.accepted(stateOf([task.serve('size.test', { bodyMax: 1 })]))).faults, [])
})

test('a certificate that HAProxy refuses is left out, and hosts of any name get theirs', async () => {
  const weak = certificatePair('ca.test', 'rsa:1024').replace(/-----BEGIN PRIVATE[^]*END PRIVATE KEY-----\n/, '')
  const chained = certificatePair('weak.test') + weak
  assert.match(serverCertificateFault(chained, ['weak.test']) ?? '', /OpenSSL refuses .*key too small/)
  const [one, other] = [certificatePair('one.test'), certificatePair('other.test')]
  const certificates = new Map([
    ['*.x.test', one],
    ['_.x.test', other],
    ['weak.test', chained],
    [LONG_HOST, one],
  ])
  const { faults, files } = await new Judge().loaded(stateOf(good(2), { certificates }))
  assert.match(faults.join('\n'), /^weak.test has no HTTPS, because of its certificate: HAProxy refuses it: .*$/)
  const served = (files['certificates.list'] ?? '').trim().split('\n')
  const pems = served.map(line => /([^/]*) (.*)/.exec(line) ?? []).map(([, file = '', host]) => [host, files[file]])
  certificates.delete('weak.test')
  assert.deepEqual(Object.fromEntries(pems), Object.fromEntries(certificates))
})

test('a fault of no route closes none, and is told with its own reason', async () => {
  const state = stateOf(good(3), { trustedProxies: ['nonsense'] })
  await assert.rejects(new Judge().accepted(state), { code: 'http-proxy-failed', message: /'nonsense' is not/ })
})

test('a path of one service changes neither the entry of another in a map, nor who decides for a third', async t => {
  const decider = await DecidingTask.start()
  t.after(async () => decider[Symbol.asyncDispose]())
  const backends = [
    task.serve('auth.test', {}, { path: '/;x', service: 'beside' }),
    task.serve('auth.test', {}, { port: decider.port }),
    task.serve('asks.test', { forwardAuth: { address: 'http://auth.test/verify', responseHeaders: [] } }),
  ]
  await using proxy = await LoopbackProxy.start(stateOf(backends))
  assert.equal(await proxy.statusOf('http://asks.test/'), 302)
  for (const command of runtimeCommands(proxy.folder, new Map([['http.map', 'auth.test/;x any\n']]), {
    'http.map': '',
  }))
    assert.equal((await proxy.control(command)).trim(), '')
  assert.equal(await proxy.statusOf('http://auth.test/;x'), 302)
})
