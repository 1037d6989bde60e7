/** `shoal machine add --driver` as a process, up to the first login, against a fake provider on loopback. */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { test, type TestContext } from 'node:test'
import { KnownMachines } from '../../../../src/machine/known-machines.ts'
import { FakeHetzner } from '../../../contracts/machine-drivers/fake-hetzner.ts'
import { PUBLIC_KEY } from '../../../contracts/machine-drivers/lifecycle.ts'

/** Stands in for ssh, so that no address of the fake provider is contacted. This failure ends the wait for a boot. */
const SSH = `#!/bin/sh
case " $* " in *" -G "*) exit 0 ;; esac
echo "WARNING: REMOTE HOST IDENTIFICATION HAS CHANGED! Host key verification failed." >&2
exit 255
`

async function start(t: TestContext) {
  const home = mkdtempSync(join(tmpdir(), 'shoal-cloud-add-'))
  const fake = await new FakeHetzner().listen()
  t.after(async () => {
    rmSync(home, { recursive: true })
    await fake[Symbol.asyncDispose]()
  })
  writeFileSync(join(home, 'ssh'), SSH, { mode: 0o755 })
  writeFileSync(join(home, 'key.pub'), PUBLIC_KEY)
  const deb = join(home, 'shoal_0_amd64.deb')
  writeFileSync(deb, '')
  const env = { ...fake.environment(), HOME: home, DOCKER_CONFIG: home, PATH: `${home}:${process.env.PATH ?? ''}` }
  const begin = (...args: string[]) => {
    const child = spawn('deploy/bin/shoal', ['machine', ...args], { env })
    const ended = Promise.all([text(child.stdout), text(child.stderr), once(child, 'exit')])
    return { child, said: ended.then(([out, error]) => `${out}${error}status ${child.exitCode}`) }
  }
  const common = ['add', '--driver', 'hetzner', '--ssh-key', join(home, 'key.pub'), '--package', deb]
  const add = (...args: string[]) => begin(...common, ...args)
  const writes = () => fake.requests.filter(request => fake.isWrite(request))
  return { fake, add, begin, writes, known: new KnownMachines(env) }
}

test('what would stop new machines is found before the first is created, with and without --check', async t => {
  const { fake, add, writes } = await start(t)
  fake.soldOut.add('cx23 fsn1')
  fake.addForeign('puffin')
  const refused = [
    [['--size', 'cax11', 'tern'], /no package for arm64/],
    [['--size', 'cx23', '--region', 'fsn1', 'tern'], /sold out there. Use --size cpx22, or --region nbg1 or hel1/],
    [['--image', 'rocky-10', 'tern'], /no package for amd64.*x86_64\.rpm/],
    [['--worker', 'tern'], /no cluster yet/],
    [['swarm'], /the cluster or one of its nodes has this name/],
    [['tern', 'puffin'], /"puffin" that Shoal did not create/],
  ] as const
  for (const [args, message] of refused)
    for (const check of [[], ['--check']]) {
      const refusal = await add(...args, ...check).said
      assert.match(refusal, message)
      assert.doesNotMatch(refusal, /Nothing is in the way/)
    }
  const said = await add('--check', '--count', '2').said
  assert.match(
    said,
    /swarm-2 +order +cx23 with debian-13 in nbg1, 0.006 EUR\/h\n.*ssh-add \S+key\nNothing is in.*\nstatus 0$/,
  )
  assert.match(await add('--check', '--image', '3', 'tern').said, /cpx22 with 3 \(unknown\)[^]*status 0$/)
  assert.deepEqual(writes(), [])
})

test('a new machine is ordered in the region of its cluster', async t => {
  const { add, known } = await start(t)
  await known.save({
    Name: 'tern',
    SSH: 'root@127.0.0.1:1',
    Driver: 'hetzner',
    Options: { region: 'ash' },
    Cluster: 'swarm',
  })
  assert.match(await add('--check', 'gannet').said, /^gannet +order +cpx21 with debian-13 in ash/)
})

test('a failure names the machines that are billed, and the command that deletes them does', async t => {
  const { fake, add, begin } = await start(t)
  fake.quota = 1
  const said = await add('tern', 'gannet').said
  assert.match(said, /gannet: Hetzner has no quota left/)
  assert.match(said, /Billed at hetzner, and in no cluster: tern. To delete: shoal machine rm tern\nstatus 1$/)
  fake.soldOut.add('cx23 nbg1')
  assert.match(await add('--check', '--size', 'cx23', 'tern').said, /^tern +order +exists already\n[^]*status 0$/)
  assert.match(await begin('rm', '-y', 'tern').said, /status 0$/)
  assert.deepEqual(fake.remains(), [])
})

test('ctrl-C says how to find what was being created', async t => {
  const { fake, add } = await start(t)
  const { child, said } = add('--region', 'hel1', 'tern')
  fake.afterRequest = () => !child.killed && fake.remains().includes('servers tern') && child.kill('SIGINT')
  assert.match(await said, /shoal machine ls --left-over --driver hetzner --region hel1\nstatus 130$/)
})

test('ctrl-C during a power command names the machine in progress and those that are left', async t => {
  const { fake, add, begin } = await start(t)
  fake.quota = 1
  await add('tern', 'gannet').said
  const { child, said } = begin('stop', 'tern', 'gannet')
  fake.afterRequest = () => !child.killed && child.kill('SIGINT')
  assert.match(
    await said,
    /Interrupted\.\ntern may still stop: .*\nTo continue: shoal machine stop gannet\nstatus 130$/,
  )
})
