/** `shoal dashboard` as a process. */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { createInterface } from 'node:readline'
import { after, test } from 'node:test'
import { startApi } from '../../support/fake-api.ts'
import { fakeBackends } from '../../support/fake-backends.ts'
import { ask, openSocket, signIn } from '../../support/gate-client.ts'
import { until } from '../../support/until.ts'

const SHOAL = join(process.cwd(), 'deploy/bin/shoal')
const folder = mkdtempSync(join(tmpdir(), 'shoal-dashboard-test-'))
after(() => rmSync(folder, { recursive: true }))
for (const [name, text] of Object.entries({
  // The other host is this one.
  ssh: 'for line; do :; done; exec sh -c "$line"',
  docker: `exec ${SHOAL} "$@"`,
  browser: 'echo "$@" >"$0.new"; mv "$0.new" "$0.arguments"',
}))
  writeFileSync(join(folder, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 })

function startDashboard(host: string, ...flags: readonly string[]) {
  const env = { PATH: `${folder}:${process.env['PATH'] ?? ''}`, DOCKER_CONFIG: folder, BROWSER: 'browser' }
  const child = spawn(SHOAL, ['-H', host, 'dashboard', '--port', '0', ...flags], { env })
  const ended = once(child, 'exit')
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]()
  return {
    child,
    ended,
    nextLine: async () => String((await lines.next()).value),
    [Symbol.asyncDispose]: async () => {
      child.kill()
      await ended
    },
  }
}

test('shoal dashboard gives the browser its link in a private file, and listens on loopback', async () => {
  await using api = await startApi(fakeBackends())
  await using dashboard = startDashboard(`unix://${api.socketPath}`)
  const link = await dashboard.nextLine()
  const port = Number(new URL(link).port).toString(16).toUpperCase().padStart(4, '0')
  assert.match(readFileSync('/proc/net/tcp', 'utf8'), new RegExp(`0100007F:${port} 00000000:0000 0A`))
  await until(() => existsSync(join(folder, 'browser.arguments')))
  const file = readFileSync(join(folder, 'browser.arguments'), 'utf8').trim()
  assert.ok(readFileSync(file, 'utf8').includes(link))
  assert.deepEqual([statSync(file).mode & 0o777, statSync(dirname(file)).mode & 0o777], [0o600, 0o700])
  await signIn(link)
  assert.equal(existsSync(dirname(file)), false)
  dashboard.child.kill('SIGINT')
  assert.deepEqual(await dashboard.ended, [0, null])
})

test('shoal dashboard works through ssh, and prints a new link for Enter', async () => {
  await using api = await startApi(fakeBackends())
  await using dashboard = startDashboard(`ssh://me@far${api.socketPath}`, '--no-browser')
  const first = await dashboard.nextLine()
  assert.match(await dashboard.nextLine(), /ssh -L (\d+):127\.0\.0\.1:\1 \S+@\S+$/)
  dashboard.child.stdin.end('\n')
  const link = await dashboard.nextLine()
  assert.notEqual(link, first)
  const { Key: key } = await signIn(link)
  for (const path of ['/info', '/v1.44/info']) assert.match((await ask(link, path, { key })).text, /testhost/)
  await ask(link, '/containers/create?name=web', { key, body: { Image: 'busybox' } })
  await ask(link, '/containers/web/start', { key, method: 'POST' })
  const socket = await openSocket(link, '/containers/web/attach/ws?stream=1&stdin=1&stdout=1', { key })
  assert.equal(socket.protocol, 'shoal')
  socket.terminate()
})
