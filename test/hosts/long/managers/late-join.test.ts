/** Hosts that join a cluster whose manager is not there yet, by the stock docker CLI. */
import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { after, before, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { Lab } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const skip = process.getuid?.() === 0 && existsSync('/bin/busybox') ? false : 'needs root and busybox'
const WAIT_MS = 60_000

let lab: Lab
before(async () => {
  if (skip === false) lab = await Lab.up('shoallatejoin', 3, { images: false })
})
after(async () => {
  await dispose(lab)
})

const stateOf = async (host: number): Promise<string> =>
  lab.ok(host, 'info', '--format', '{{.Swarm.LocalNodeState}} {{.Swarm.NodeAddr}} {{.Swarm.Error}}')

test(
  'a join without a reachable manager fails, goes on in the background, and ends with swarm leave',
  { skip },
  async () => {
    await lab.ok(1, 'swarm', 'init', '--advertise-addr', '10.99.0.1')
    const token = await lab.ok(1, 'swarm', 'join-token', '-q', 'worker')
    await lab.lab('cut', '1')
    const joins = [2, 3].map(async host => lab.docker(host, 'swarm', 'join', '--token', token, '10.99.0.1:2377'))
    await eventually('it looks for a manager', WAIT_MS, async () =>
      (await stateOf(2)).startsWith('pending') ? true : undefined,
    )
    for (const { status, stderr } of await Promise.all(joins)) {
      assert.equal(status, 1)
      assert.match(stderr, /Timeout was reached before node joined\. .* will continue in the background\./)
      assert.match(stderr, /cannot reach a manager at 10\.99\.0\.1:2377: check the address/)
    }
    await eventually('an attempt has failed', WAIT_MS, async () =>
      /^error 10\.99\.0\.2 cannot reach a manager at 10\.99\.0\.1:2377/.test(await stateOf(2)) ? true : undefined,
    )
    const again = await lab.docker(2, 'swarm', 'join', '--token', token, '10.99.0.1:2377')
    assert.match(again.stderr, /This node is already part of a swarm\. Use "docker swarm leave"/)
    assert.equal(await lab.ok(3, 'swarm', 'leave'), 'Node left the swarm.')
    assert.equal((await stateOf(3)).trim(), 'inactive')
    await lab.lab('mend', '1')
    await eventually('it has joined', WAIT_MS, async () =>
      (await lab.ok(1, 'node', 'ls', '--format', '{{.Hostname}} {{.Status}}')).includes('h2 Ready') ? true : undefined,
    )
    assert.equal((await stateOf(2)).trim(), 'active 10.99.0.2')
    assert.equal((await stateOf(3)).trim(), 'inactive')
  },
)
