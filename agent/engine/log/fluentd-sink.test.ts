import { FluentServer } from '@fluent-org/logger'
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { createServer, type AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { SystemClock } from '../../../src/platform/clock/system-clock.ts'
import { planFluentd } from './fluentd-options.ts'
import { openFluentd } from './fluentd-sink.ts'
import type { LogMessage } from './log-sink.ts'

const folder = mkdtempSync(join(tmpdir(), 'shoal-fluentd-'))
after(() => {
  rmSync(folder, { recursive: true, force: true })
})
const HELLO: LogMessage = { stream: 1, atNs: 1_000_000_000n, line: Buffer.from('hello') }

test("the fluentd driver verifies a TLS server with the host's certificate authorities", async () => {
  const file = (name: string): string => join(folder, name)
  const request = 'req -x509 -newkey rsa:2048 -nodes -days 2 -subj /CN=test -addext subjectAltName=IP:127.0.0.1'
  execFileSync('openssl', [...request.split(' '), '-keyout', file('key'), '-out', file('cert')], { stdio: 'ignore' })
  const certificate = readFileSync(file('cert'), 'utf8')
  const server = new FluentServer({
    listenOptions: { port: 0, host: '127.0.0.1' },
    tlsOptions: { cert: certificate, key: readFileSync(file('key')) },
  })
  await server.listen()
  try {
    const plan = planFluentd(
      { 'fluentd-address': `tls://127.0.0.1:${server.port}`, 'fluentd-request-ack': 'true' },
      'tag',
      {},
    )
    await assert.rejects(openFluentd(plan, new SystemClock()), {
      code: 'log-send-failed',
      message: new RegExp(`^dial tcp 127.0.0.1:${server.port}: self-signed certificate`),
    })
    const received: unknown[] = []
    server.on('entry', (...entry: readonly unknown[]) => received.push(entry))
    const sink = await openFluentd(plan, new SystemClock(), async () => certificate)
    await sink.send(HELLO)
    await sink[Symbol.asyncDispose]()
    assert.deepEqual(received, [['tag', 1, { source: 'stdout', log: 'hello' }]])
  } finally {
    await server.close()
  }
})

test('the fluentd driver gives up a server that does not acknowledge within fluentd-read-timeout', async () => {
  const server = createServer(socket => {
    socket.on('error', () => socket.destroy())
    socket.resume()
  })
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  const { port } = server.address() as AddressInfo
  const options = {
    'fluentd-address': `127.0.0.1:${port}`,
    'fluentd-request-ack': 'true',
    'fluentd-read-timeout': '50ms',
  }
  const sink = await openFluentd(planFluentd(options, 'tag', {}), new SystemClock())
  await assert.rejects(sink.send(HELLO), { code: 'log-send-failed' })
  await sink[Symbol.asyncDispose]()
  server.close()
})
