/** The stock docker CLI against registries that behave as public ones do, on one host of the lab. */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import type { RegistryBehaviour } from '../../../support/memory-registry.ts'
import { Lab, type Output } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'
import { canRunContainers } from '../../end-to-end/engine-fixture.ts'

const skip = canRunContainers() ? false : 'needs root, busybox-static and a runtime'
const REGISTRIES: Readonly<Record<number, Partial<RegistryBehaviour>>> = {
  5200: {},
  5201: { auth: { kind: 'public' } },
  5202: { redirectTo: 'http://127.0.0.1:5201' },
}
let lab: Lab
const owned: AsyncDisposable[] = []

before(async () => {
  if (skip !== false) return
  lab = await Lab.up('shoalpublic', 1)
  owned.push(lab)
  const program = join(import.meta.dirname, '../../../support/memory-registry-main.js')
  const behaviours = Object.entries(REGISTRIES).map(([port, behaviour]) => `${port}=${JSON.stringify(behaviour)}`)
  const registries = spawn('bash', [lab.script, 'exec', '1', process.execPath, program, ...behaviours], {
    env: { ...process.env, LAB: lab.name },
    stdio: 'ignore',
  })
  owned.push({
    [Symbol.asyncDispose]: async () => {
      const gone = new Promise(resolve => registries.once('exit', resolve))
      if (registries.exitCode === null && registries.kill('SIGTERM')) await gone
    },
  })
  await eventually('the last registry answers', 20_000, async () =>
    (await onHost('curl', '-so', '/dev/null', 'http://127.0.0.1:5202/v2/')).status === 0 ? true : undefined,
  )
})
after(async () => {
  for (const each of owned.splice(0).reverse()) await each[Symbol.asyncDispose]()
})

const onHost = (...args: readonly string[]): Promise<Output> => lab.lab('exec', '1', ...args)

test('push and pull follow a registry that redirects to another with tokens of its own', { skip }, async () => {
  await lab.ok(1, 'tag', 'busybox', 'localhost:5202/team/box:1')
  await lab.ok(1, 'push', 'localhost:5202/team/box:1')
  await lab.ok(1, 'rmi', 'localhost:5202/team/box:1')
  assert.equal(await lab.ok(1, 'run', '--rm', 'localhost:5202/team/box:1', 'echo', 'there'), 'there')
})

test('pull falls back to IPv4 on a host without IPv6, over a line that loses packets', { skip }, async () => {
  const hosts = join(lab.folder, 'hosts')
  writeFileSync(hosts, '127.0.0.1 localhost far.test\n2001:db8::5 far.test\n')
  await onHost('mount', '--bind', hosts, '/etc/hosts')
  await lab.ok(1, 'tag', 'busybox', 'localhost:5200/box:1')
  await lab.ok(1, 'push', 'localhost:5200/box:1')
  // The first packet is lost, and the next comes a second later.
  const rules = 'table ip lossy { chain out { type filter hook output priority 0; tcp dport 5200 counter drop; }; }'
  assert.equal((await onHost('nft', rules)).status, 0)
  const pulling = lab.docker(1, 'pull', 'far.test:5200/box:1')
  await eventually('a packet is lost', 10_000, async () =>
    / packets [1-9]/.test((await onHost('nft', 'list', 'table', 'ip', 'lossy')).stdout) ? true : undefined,
  )
  await new Promise(resolve => setTimeout(resolve, 600))
  await onHost('nft', 'delete', 'table', 'ip', 'lossy')
  const { status, stderr } = await pulling
  assert.equal(stderr, '')
  assert.equal(status, 0)
})

test('an image with 125 layers is built, pushed, pulled and run, and one more is refused', { skip }, async () => {
  const folder = join(lab.folder, 'deep')
  mkdirSync(folder)
  writeFileSync(join(folder, 'f'), 'x')
  const copies = (count: number): string => Array.from({ length: count }, (_, at) => `COPY f /f${at}\n`).join('')
  const build = (count: number): Promise<Output> => {
    writeFileSync(join(folder, 'Dockerfile'), `FROM busybox\n${copies(count)}`)
    return lab.dockerWith({}, 1, 'build', '-q', '-t', 'localhost:5200/deep:1', folder)
  }
  assert.equal((await build(124)).stderr.replace(/^DEPRECATED[^]*?\n\n/, ''), '')
  await lab.ok(1, 'push', '-q', 'localhost:5200/deep:1')
  assert.match((await build(125)).stderr, /max depth exceeded: the image has 126 layers, and 125 are possible/)
  await lab.ok(1, 'image', 'rm', 'localhost:5200/deep:1')
  await lab.ok(1, 'image', 'prune', '-af')
  const count = await lab.ok(1, 'run', '--rm', 'localhost:5200/deep:1', 'sh', '-c', 'ls / | grep -c ^f')
  assert.equal(count, '124')
})
