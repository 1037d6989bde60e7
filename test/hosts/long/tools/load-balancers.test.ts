/** The manual's recipes for HAProxy and keepalived, as they stand there, while hosts reboot and fail. */
import assert from 'node:assert/strict'
import { spawn, type ChildProcess } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { after, before, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { awaitStatus, routeFlags, withoutFailedVisits } from '../../../support/lab-visitors.ts'
import { Lab } from '../../../support/lab.ts'
import { onHost, outside, SERVER, shell, shoal, WAIT_MS } from '../../../support/network-lab.ts'
import { eventually } from '../../../support/until.ts'

const [BALANCER, FLOATING] = ['10.99.0.254', '10.99.0.80']
const HOSTS = [1, 2, 3]
let lab: Lab
let balancer: ChildProcess | undefined

const recipe = (page: string, start: string): string =>
  (new RegExp(`^${start}[^\`]+`, 'm').exec(readFileSync(`docs/${page}.md`, 'utf8'))?.[0] ?? '').replaceAll(
    '192.0.2.',
    '10.99.0.',
  )
const until = (what: string, check: () => Promise<boolean>): Promise<boolean> =>
  eventually(what, WAIT_MS, async () => (await check()) || undefined, 300)
const holds = async (host: number): Promise<boolean> =>
  (await shell(onHost(lab, host), `ip -o address show to ${FLOATING}`)) !== ''
const isUsed = async (host: number): Promise<boolean> =>
  new RegExp(`^majority,node${host},.*,UP`, 'm').test(await shell(outside(lab), "curl -s '127.0.0.1:81/;csv'"))
const isComplete = async (host: number): Promise<boolean> =>
  (await lab.ok(host, 'service', 'ls', '--format', '{{.Replicas}}')) === '3/3'

/** It ends with its host. */
async function startKeepalived(host: number): Promise<void> {
  const path = join(lab.folder, `h${host}`, 'exec', 'keepalived')
  writeFileSync(`${path}.conf`, recipe('reference/http-requests', 'global_defs'))
  const { status, stderr } = await lab.lab(
    'exec',
    String(host),
    'keepalived',
    '--vrrp',
    '-f',
    `${path}.conf`,
    '-p',
    `${path}.pid`,
    '-r',
    `${path}-vrrp.pid`,
  )
  assert.equal(status, 0, stderr)
}

before(async () => {
  lab = await Lab.up('shoalvrrp', 3)
  await lab.form(3, 3)
  await shoal(lab, 'swarm', 'update', '--http-ingress', 'true')
  await lab.ok(
    1,
    'service',
    'create',
    '-q',
    '--init',
    '--no-resolve-image',
    '--name',
    'web',
    '--replicas',
    '3',
    ...routeFlags('web.test'),
    'busybox',
    'sh',
    '-c',
    SERVER,
  )
  const config = join(lab.folder, 'balancer.cfg')
  // Without retries, which would hide a node that has left too early.
  const head = 'defaults\n mode http\n retries 0\n timeout connect 5s\nlisten stats\n bind 127.0.0.1:81\n stats uri /\n'
  writeFileSync(config, head + recipe('reference/http-requests', 'frontend sites'))
  balancer = spawn('env', [...outside(lab), 'timeout', '900', 'haproxy', '-db', '-f', config], { stdio: 'ignore' })
  for (const host of HOSTS) await startKeepalived(host)
  for (const address of [BALANCER, FLOATING]) await awaitStatus(lab, address, 'web.test', 200)
})
after(async () => {
  balancer?.kill()
  await dispose(lab)
})

test('a host that is cut off from the others loses its traffic', async t => {
  const host = (await Promise.all(HOSTS.map(holds))).indexOf(true) + 1
  const rule = 'ip saddr 10.99.0.1-10.99.0.3 iifname eth0 ip protocol != vrrp drop'
  await shell(onHost(lab, host), `nft 'table ip cut { chain c { type filter hook input priority -5; ${rule}; }; }'`)
  const startMs = Date.now()
  await Promise.all(
    [isUsed, holds].map(async has => {
      await until('the traffic leaves', async () => !(await has(host)))
      t.diagnostic(`${has === holds ? 'keepalived' : 'HAProxy'}: ${Date.now() - startMs} ms`)
    }),
  )
  await shell(onHost(lab, host), 'nft delete table ip cut')
  await until('it returns', async () => (await isUsed(host)) && isComplete(host))
})

test('hosts are drained and rebooted in turn, and no request fails', async t => {
  const count = await withoutFailedVisits(lab, 'web.test', [BALANCER, FLOATING], async () => {
    for (const host of HOSTS) {
      const [other, home] = [(host % 3) + 1, join(lab.folder, `h${host}`)]
      await lab.ok(other, 'node', 'update', '--availability', 'drain', `h${host}`)
      await until('the drain', async () => (await lab.ok(host, 'ps', '-q')) === '' && isComplete(other))
      const paths = ['--data-root', `${home}/data`, '--exec-root', `${home}/exec`, '--pidfile', `${home}/shoal.pid`]
      const down = await lab.lab(
        'exec',
        String(host),
        resolve('deploy/bin/shoal'),
        'down',
        ...paths,
        '--cgroup-parent',
        `/${lab.name}-lab/h${host}`,
      )
      assert.equal(down.status, 0, down.stderr)
      await lab.lab('reboot', String(host))
      await lab.start(host)
      await startKeepalived(host)
      await until('it serves again', () => isUsed(host))
      await lab.ok(other, 'node', 'update', '--availability', 'active', `h${host}`)
    }
  })
  t.diagnostic(`${count} requests`)
})

test('a lost quorum takes no site down, and the last host serves', async () => {
  assert.notEqual(await lab.ok(1, 'ps', '-q'), '')
  await withoutFailedVisits(lab, 'web.test', [BALANCER, FLOATING], async () => {
    for (const host of ['2', '3']) await lab.lab('kill', host)
    await until('the quorum is lost', async () => /quorum|no leader/.test((await lab.shoal(1, 'status')).stdout))
  })
  for (const host of ['2', '3']) await lab.lab('cut', host)
  await until('it is alone', async () => !(await isUsed(1)) && holds(1))
  for (const address of [BALANCER, FLOATING]) await awaitStatus(lab, address, 'web.test', 200)
})
