/** A daemon that has announced its restart: its tasks stay while its host lives, and no longer. */
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { dispose } from '../../../support/dispose.ts'
import { Lab } from '../../../support/lab.ts'
import { underLoad } from '../../../support/mesh-load.ts'
import { eventually } from '../../../support/until.ts'

const PERIOD_MS = 2_000
/** Far less than the 90 seconds of a restart. */
const SOON_MS = 30_000
const LOAD = { hosts: [1], httpPort: 8080, perSecond: 10 }
let lab: Lab

before(async () => {
  lab = await Lab.up('shoalannounce', 2)
  await lab.form(2, 1)
  await lab.ok(1, 'swarm', 'update', '--dispatcher-heartbeat', `${PERIOD_MS}ms`)
  const create = ['service', 'create', '-q', '--init', '--name', 'web', '--mode', 'global', '-p', '8080:80']
  await lab.ok(1, ...create, 'busybox', 'sh', '-c', 'hostname >/tmp/index.html; exec httpd -f -p 80 -h /tmp')
})
after(async () => dispose(lab))

const status = async (): Promise<string> => (await lab.shoal(1, 'status')).stdout

async function untilNode(text: string): Promise<void> {
  const read = (): Promise<string> => lab.ok(1, 'node', 'inspect', '-f', '{{.Status.State}}:{{.Status.Message}}', 'h2')
  await eventually(`h2 is ${text}`, SOON_MS, async () => (await read()) === text || undefined)
}

async function loseHost(lose: 'reboot' | 'cut'): Promise<void> {
  await lab.lab('stop', '2')
  await lab.lab(lose, '2')
  await eventually('status lists the node', SOON_MS, async () => {
    const said = await status()
    assert.doesNotMatch(said, /No troubles/)
    return said.includes('Node h2 is down') || undefined
  })
  assert.deepEqual((await underLoad(lab, LOAD, () => sleep(PERIOD_MS))).failures, [])
}

async function bringBack(): Promise<void> {
  await lab.start(2)
  await untilNode('ready:')
  await eventually('status is calm', 2 * SOON_MS, async () => (await status()).includes('No troubles') || undefined)
}

test('a host without its daemon keeps its tasks and their traffic', async () => {
  const tasks = (): Promise<string> => lab.ok(1, 'service', 'ps', '--format', '{{.ID}} {{.DesiredState}}', 'web')
  const before = await tasks()
  const { failures } = await underLoad(lab, LOAD, async () => {
    await lab.lab('stop', '2')
    // Long enough for a silent host to be down twice over.
    await sleep(8 * PERIOD_MS)
    await untilNode('ready:the daemon is restarting')
    assert.doesNotMatch(await status(), /No troubles/)
    await bringBack()
  })
  assert.deepEqual([failures, await tasks()], [[], before])
})

test('a host that is cut off after the announcement leaves the load balancers', async () => {
  await loseHost('cut')
  await lab.lab('mend', '2')
  await bringBack()
})

test('so does one that boots again, and answers on its address without its containers', () => loseHost('reboot'))
