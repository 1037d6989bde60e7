/** The ingress network grows and is encrypted while visitors use it. */
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { awaitStatus, routeFlags, withoutFailedVisits } from '../../../support/lab-visitors.ts'
import { Lab } from '../../../support/lab.ts'
import { onHost, serveOn, shell, shoal, WAIT_MS } from '../../../support/network-lab.ts'
import { eventually } from '../../../support/until.ts'

const ADDRESSES = [1, 2].flatMap(host => [`10.99.0.${host}`, `10.99.0.${host}:8080`])
let lab: Lab

before(async () => {
  lab = await Lab.up('shoalgrow', 3)
  await lab.form(2, 1)
  await lab.dockerWith({ input: 'y\n' }, 1, 'network', 'rm', 'ingress')
  await eventually('a small network', WAIT_MS, () =>
    lab.ok(1, 'network', 'create', '-d', 'overlay', '--ingress', '--subnet', '10.7.0.0/29', 'ingress'),
  )
  await shoal(lab, 'swarm', 'update', '--http-ingress', 'true')
  await serveOn(
    lab,
    2,
    'web',
    [...routeFlags('web.test'), '-p', '8080:80'],
    'head -c 100000 /bin/busybox >/www/index.html; exec httpd -f -h /www',
  )
  for (const address of ADDRESSES) await awaitStatus(lab, address, 'web.test', 200)
})
after(async () => dispose(lab))

const tasks = (format: string): Promise<string> => lab.ok(1, 'service', 'ps', '--no-trunc', '--format', format, 'web')

test('a full network grows, and old and new nodes reach old and new tasks', async () => {
  await withoutFailedVisits(lab, 'web.test', ADDRESSES, async () => {
    await lab.ok(1, 'service', 'scale', '-d', 'web=4')
    await eventually(
      'the remedy',
      WAIT_MS,
      async () => (await tasks('{{.Error}}')).includes('--ingress-subnet-add') || undefined,
    )
    for (const [subnet, reason] of [
      ['10.99.0.0/20', /address of node/],
      ['10.7.0.0/24', /overlaps/],
      ['10.8.0.0/15', /smaller/],
      ['many', /invalid subnet/],
    ] as const)
      assert.match((await lab.shoal(1, 'swarm', 'update', '--ingress-subnet-add', subnet)).stderr, reason)
    await shoal(lab, 'swarm', 'update', '--ingress-subnet-add', '10.200.0.0/20')
    await eventually('all run', WAIT_MS, async () => (await tasks('{{.CurrentState}}')).match(/^Running/gm)?.[3])
    await lab.ok(
      3,
      'swarm',
      'join',
      '--token',
      await lab.ok(1, 'swarm', 'join-token', '-q', 'worker'),
      '10.99.0.1:2377',
    )
    await awaitStatus(lab, '10.99.0.3', 'web.test', 200)
    ADDRESSES.push('10.99.0.3', '10.99.0.3:8080')
  })
  await withoutFailedVisits(lab, 'web.test', ADDRESSES, () => shoal(lab, 'network', 'doctor'))
})

test('encryption waits for a closed port, and then leaves no plain tunnel', async () => {
  const options = (): Promise<string> => lab.ok(1, 'network', 'inspect', '-f', '{{.Options}}', 'ingress')
  const block = (host: number, ports: string): Promise<string> =>
    shell(
      onHost(lab, host),
      `nft 'table inet t; delete table inet t; ` +
        `table inet t { chain c { type filter hook input priority -5; udp dport { ${ports} } counter drop; }; }'`,
    )
  const ids = await tasks('{{.ID}}')
  await withoutFailedVisits(lab, 'web.test', ADDRESSES, async () => {
    await block(2, '4787, 4788')
    await shoal(lab, 'swarm', 'update', '--encrypted-networks', 'true')
    await eventually(
      'failed handshakes',
      WAIT_MS,
      async () => /packets \d\d/.exec(await shell(onHost(lab, 2), 'nft list table inet t'))?.[0],
      1_000,
    )
    assert.doesNotMatch(await options(), /encrypted/)
    await block(2, '9')
    await eventually('encryption', WAIT_MS, async () => (await options()).includes('encrypted') || undefined, 1_000)
    for (const host of [1, 2, 3]) {
      await eventually(
        'no plain socket',
        WAIT_MS,
        async () => (await shell(onHost(lab, host), 'ss -Hlun sport = 4789')) === '' || undefined,
      )
      await block(host, '4789')
    }
    await lab.lab('stop', '2')
    await lab.start(2)
    await eventually('the doctor is content', WAIT_MS, () => shoal(lab, 'network', 'doctor'))
  })
  assert.equal(await tasks('{{.ID}}'), ids)
})
