/** Servers that run on the hosts before Shoal wants their ports: `shoal` asks first, and `status` reports the rest. */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import type { TroublesJson } from '../../../../src/api/engine/trouble-json.ts'
import { dispose } from '../../../support/dispose.ts'
import { CURL, Lab } from '../../../support/lab.ts'
import { Terminal } from '../../../support/terminal.ts'
import { eventually } from '../../../support/until.ts'

const skip = process.getuid?.() === 0 && existsSync('/bin/busybox') ? false : 'needs root and busybox'
const LAB = 'shoalprograms'
const WAIT_MS = 45_000
const WEB = '--no-resolve-image --init busybox httpd -f -p 80'

let lab: Lab
const folder = mkdtempSync(join(tmpdir(), 'host-programs-'))
before(async () => {
  if (skip !== false) return
  writeFileSync(join(folder, 'index.html'), 'old site')
  lab = await Lab.up(LAB, 3)
  await lab.form(2, 1)
})
after(async () => {
  await dispose(lab)
  rmSync(folder, { recursive: true })
})

/** Runs a program on a host, and waits until it listens. */
async function program(host: number, port: number, line: string): Promise<AsyncDisposable> {
  const child = spawn('ip', ['netns', 'exec', `${LAB}-h${host}`, ...line.split(' ')], { stdio: 'ignore' })
  const exit = once(child, 'exit')
  await eventually(`${line} listens`, WAIT_MS, async () => {
    const { stdout } = await lab.lab('exec', String(host), 'ss', '-Hlntup', `sport = :${port}`)
    return stdout.includes(`pid=${child.pid},`) || undefined
  })
  return {
    [Symbol.asyncDispose]: async () => {
      child.kill()
      await exit
    },
  }
}

async function site(host: number, port: number, address = '0.0.0.0'): Promise<AsyncDisposable> {
  return program(host, port, `busybox httpd -f -p ${address}:${port} -h ${folder}`)
}

/** @returns all that the command has printed */
async function shoal(line: string, status = 0, host = 1): Promise<string> {
  const output = await lab.shoal(host, ...line.split(' '))
  assert.equal(output.status, status, `${line}: ${output.stdout}${output.stderr}`)
  return output.stdout + output.stderr
}

async function refuses(line: string, warning: string, host = 1): Promise<void> {
  const said = await shoal(line, 1, host)
  assert.ok(said.includes(`Warning: ${warning}\n`) && said.includes('add --yes'), said)
}

async function untilHidden(titles: readonly string[], host = 1): Promise<void> {
  await eventually(`status lists [${titles.join()}]`, WAIT_MS, async () => {
    const { Troubles } = JSON.parse((await lab.shoal(host, 'status', '--format', 'json')).stdout) as TroublesJson
    const found = Troubles.filter(({ Kind }) => Kind === 'program-hidden').map(({ Title }) => Title)
    return found.sort().join() === titles.join() || undefined
  })
}

async function answersOnHost(host: number, url: string): Promise<boolean> {
  return (await lab.lab('exec', String(host), ...CURL, '-g', '-m', '2', url)).stdout === 'old site'
}

function stackFile(ports: string): string {
  const file = join(folder, 'compose.yaml')
  const service = `image: busybox, init: true, command: httpd -f -p 80, ports: [${ports}]`
  writeFileSync(file, `services: {web: {${service}}}`)
  return file
}

test('the HTTP ingress takes port 80 from a site only after a yes', { skip }, async () => {
  await using _site = await site(2, 80)
  const warning = 'the HTTP ingress would take port 80/tcp from busybox on h2'
  await refuses('swarm update --http-ingress true', warning)
  const up = `up -p site -f ${stackFile('')} --host web.test:80 --acme-directory https://127.0.0.1:1/directory`
  await refuses(up, warning)
  assert.ok((await shoal(`${up} --dry-run`, 2)).includes(warning))
  await shoal('swarm update --http-ingress true --http-nodes edge')
  await refuses('node update --label-add edge h2', warning)
  await refuses('swarm update --http-nodes=', warning)
  assert.equal(await lab.fetch(2, 80), 'old site')

  const command = `deploy/bin/shoal -H unix://${lab.socket(1)} swarm update --http-nodes=`
  await using terminal = await Terminal.open(command, { rows: 24, columns: 100, env: {} })
  await terminal.shows('Take the port anyway? [y/N]')
  terminal.type('y\n')
  assert.equal(await terminal.ended(), 0)
  await untilHidden(['Port 80/tcp is taken from busybox on h2'])
  assert.equal(await answersOnHost(2, 'http://10.99.0.2/'), false)
  await shoal('swarm update --http-ingress false')
  await untilHidden([])
  assert.equal(await lab.fetch(2, 80), 'old site')
})

test('a published port is refused for exactly the listeners that it hides', { skip }, async () => {
  await using _loopback = await site(2, 8001, '127.0.0.1')
  await using _loopback6 = await site(2, 8002, '[::1]')
  await using _bothFamilies = await site(1, 8003, '[::]')
  await using _udp = await program(2, 8004, 'socat -u UDP4-RECV:8004 /dev/null')
  await using _only6 = await program(2, 8005, 'socat -u TCP6-LISTEN:8005,ipv6only=1,fork /dev/null')
  const ports = '-p 8001:80 -p 8002:80 -p 8003:80 -p 8004:80 -p 8004:80/udp -p 8005:80'
  const said = await shoal(`service create -d --name web ${ports} ${WEB}`, 1)
  assert.deepEqual(said.match(/(?<=would take port ).*/g)?.sort(), [
    '8001/tcp from busybox on h2',
    '8003/tcp from busybox on h1',
    '8004/udp from socat on h2',
  ])
  assert.equal(await lab.ok(1, 'service', 'ls', '-q'), '')

  // Docker's clients are not asked.
  await lab.ok(1, ...`service create -d --name web ${ports} ${WEB}`.split(' '))
  const onWorker = ['Port 8001/tcp is taken from busybox on h2', 'Port 8004/udp is taken from socat on h2']
  await untilHidden([...onWorker, 'Port 8003/tcp is taken from busybox on h1'].sort())
  await untilHidden(onWorker, 2)
  assert.equal(await answersOnHost(2, 'http://127.0.0.1:8001/'), false)
  assert.equal(await answersOnHost(2, 'http://[::1]:8002/'), true)
  assert.doesNotMatch(await shoal('service update -d --publish-add 8006:80 web'), /Warning/)

  await shoal('service update -d --publish-rm 80 web')
  await refuses('service rollback -d web', 'service web would take port 8001/tcp from busybox on h2')
  await refuses('service update -d --rollback web', 'service web would take port 8001/tcp from busybox on h2')
  await refuses(
    'service update -d --publish-add 8001:80 web',
    'service web would take port 8001/tcp from busybox on h2',
  )
  await shoal('service rm web')
  await untilHidden([])
})

test('stacks show the conflict in their plan, and ask once', { skip }, async () => {
  await using _site = await site(2, 8010)
  const warning = 'service shop_web would take port 8010/tcp from busybox on h2'
  const file = stackFile('"8010:80"')
  assert.ok((await shoal(`stack plan -c ${file} shop`, 2)).includes(`! ${warning}`))
  assert.ok((await shoal(`up -p shop -f ${file} --dry-run`, 2)).includes(`! ${warning}`))
  await refuses(`stack deploy -c ${file} shop`, warning)
  await refuses(`up -p shop -f ${file}`, warning)
  await refuses(`compose -p shop -f ${file} up -d`, warning)
  assert.equal(await lab.fetch(2, 8010), 'old site')

  await shoal(`up -p shop -f ${file} --yes`)
  assert.doesNotMatch(await shoal(`up -p shop -f ${file} --force-recreate`), /would take/)
  await shoal(`up -p shop -f ${stackFile('"8011:80"')}`)
  await eventually(
    'the site is back',
    WAIT_MS,
    async () => (await answersOnHost(2, 'http://10.99.0.2:8010/')) || undefined,
  )
  await refuses('stack rollback shop 1', warning)
})

test('a port that is bound, in host mode or by a container, stays with its program', { skip }, async () => {
  await using _site = await site(1, 8020)
  assert.match(await shoal('run -d -p 8020:80 busybox true', 125), /in use \(busybox listens on 8020\/tcp\)/)
  const port = 'mode=host,published=8020,target=80'
  await shoal(`service create -d --name bound --constraint node.hostname==h1 -p ${port} ${WEB}`)
  await eventually('the task names the program', WAIT_MS, async () => {
    const errors = await lab.ok(1, 'service', 'ps', '--no-trunc', '--format', '{{.Error}}', 'bound')
    return errors.includes('busybox listens on 8020/tcp') || undefined
  })
  assert.equal(await lab.fetch(1, 8020), 'old site')
  await shoal('service rm bound')
})

test('a host keeps its ports when it would found or join a swarm', { skip }, async () => {
  await using _https = await site(3, 443)
  await using _site = await site(3, 8030)
  await refuses('swarm init --http-ingress true', 'the HTTP ingress would take port 443/tcp from busybox on h3', 3)
  await shoal(`service create -d --name late -p 8030:80 ${WEB}`)
  const join = `swarm join --token ${await lab.ok(1, 'swarm', 'join-token', '-q', 'worker')} 10.99.0.1`
  await refuses(join, 'service late would take port 8030/tcp from busybox on h3', 3)
  assert.doesNotMatch(await lab.ok(1, 'node', 'ls'), /h3/)
  assert.equal(await lab.fetch(3, 8030), 'old site')
  await shoal(`${join} --yes`, 0, 3)
  await untilHidden(['Port 8030/tcp is taken from busybox on h3'])
})

test('the doctor finds a network that hides a route of a host, and its remedy frees the route', { skip }, async () => {
  await lab.lab('exec', '1', 'ip', 'route', 'add', '10.77.0.0/16', 'via', '10.99.0.254')
  await lab.lab('client', 'ip', 'address', 'add', '10.77.1.200/32', 'dev', 'br0')
  const ping = 'run --rm --network back busybox busybox ping -c1 -W2 10.77.1.200'
  await shoal('network create -d overlay --attachable --subnet 10.77.1.0/24 back')
  await shoal('run -d --name member --network back busybox sleep 600')
  await shoal(ping, 1)
  assert.match(await shoal('network doctor back', 2), /h1: the subnet 10.77.1.0\/24 overlaps the host's 10.77.0.0\/16/)
  await shoal('rm -f member')
  await eventually(
    'the network is gone',
    WAIT_MS,
    async () => (await lab.shoal(1, 'network', 'rm', 'back')).status === 0 || undefined,
  )
  await shoal('network create -d overlay --attachable --subnet 10.78.1.0/24 back')
  await shoal('run -d --name member --network back busybox sleep 600')
  await shoal(ping)
  await shoal('network doctor back')
})

test('a node that is away blocks nothing, and a program that starts meanwhile is reported', { skip }, async () => {
  await lab.lab('stop', '2')
  assert.match(await shoal(`service create -d --name away -p 8040:80 ${WEB}`), /could not check .* on h2\n/)
  {
    await using _site = await site(2, 8030)
    await lab.start(2)
    await untilHidden(['Port 8030/tcp is taken from busybox on h2'])
  }
  await untilHidden([])
})
