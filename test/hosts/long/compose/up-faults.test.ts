/** `shoal up` over SSH to three managers: a fault in each of its steps, and two of it at once. */
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { LabSshd } from '../../../support/lab-sshd.ts'
import { Lab } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'
import { Developer, DOCKERFILE, type Folder, type Running } from './up/developer.ts'

const PORT = 8080
const FILES = {
  'compose.yaml': `name: shop
services:
  web:
    build: .
    init: true
    ports: ["${PORT}:80"]
    deploy:
      replicas: 2
      update_config: { monitor: 2s }
      rollback_config: { monitor: 1s }
      restart_policy: { delay: 1s }
`,
  Dockerfile: `${DOCKERFILE}RUN echo building; sleep 1\n`,
}

let lab: Lab
let sshd: LabSshd
let developer: Developer
let shop: Folder
let serving = 'v0'
let versions = 0
before(async () => {
  lab = await Lab.up('shoalupfaults', 3)
  await lab.form(3, 3)
  sshd = await LabSshd.start(lab, 1)
  developer = await Developer.at(lab, sshd)
  shop = developer.folder('shop', { ...FILES, version: serving })
  await shop.shoal(0, 'up')
})
after(async () => {
  sshd[Symbol.dispose]()
  await dispose(lab)
})

/** Waits until all three managers are back. */
async function findLeader(): Promise<number> {
  return eventually('three managers', 90_000, async () => {
    const nodes = await lab.ok(1, 'node', 'ls', '--format', '{{.Hostname}} {{.Status}} {{.ManagerStatus}}')
    const leader = /h(\d) Ready Leader/.exec(nodes)?.[1]
    return nodes.match(/Ready Reachable/g)?.length === 2 && leader !== undefined ? Number(leader) : undefined
  })
}

const FAULTS: Readonly<Record<string, (command: Running, leader: number) => void>> = {
  'ctrl-C': command => command.pressCtrlC(),
  'a lost connection': () => developer.loseConnection(),
  'a killed leader': (_, leader) => process.kill(lab.pid(leader, 'manager'), 'SIGKILL'),
}
/** What the command prints in each step, and whether the version is one that crashes. */
const STEPS: Readonly<Record<string, readonly [RegExp, boolean]>> = {
  'the build': [/\d building/, false],
  'the plan': [/^Plan: /m, false],
  'the rollout': [/^shop_web: \d of 2/m, false],
  'a rollout that fails': [/^shop_web: \d of 2/m, true],
  'the rollback': [/^Rolling the stack/m, true],
}

for (const [fault, strike] of Object.entries(FAULTS))
  for (const [step, [sign, isBroken]] of Object.entries(STEPS))
    test(`after ${fault} in ${step}, one of the versions serves, and the next command finishes`, async t => {
      const version = `${isBroken ? 'broken' : 'v'}${++versions}`
      const leader = await findLeader()
      shop.save({ version })
      const command = shop.start('up', '--progress', 'plain')
      await command.saying(sign)
      strike(command, leader)
      const { status, said } = await command.ended
      t.diagnostic(`status ${status}: ${said.trim().split('\n').slice(-3).join(' | ')}`)
      assert((fault === 'ctrl-C' ? [130] : isBroken ? [1] : [0, 1]).includes(status ?? -1), said)
      await developer.sees(PORT, serving, version)

      const again = await shop.shoal(isBroken ? 1 : 0, 'up')
      if (isBroken) assert.match(again, /was rolled back to revision/)
      else serving = version
      for (const host of [1, 2, 3]) assert.equal(await lab.fetch(host, PORT), serving, again)
    })

test('a rollback skips a broken version whose command was interrupted', async () => {
  shop.save({ version: 'broken once' })
  await shop.shoal(0, 'up', '--detach')
  shop.save({ version: 'broken twice' })
  assert.match(await shop.shoal(1, 'up'), /was rolled back to revision/)
  assert.equal(await lab.fetch(1, PORT), serving)
})

test('two at once: the slow build of an older folder does not overwrite a newer deployment', async () => {
  const isOvertaken = `wget -qO- http://10.99.0.1:${PORT}/ | grep newer`
  const gate = `${DOCKERFILE}RUN echo building; until ${isOvertaken}; do sleep 1; done\n`
  const slow = developer
    .folder('older', { ...FILES, Dockerfile: gate, version: 'older' })
    .start('up', '--progress', 'plain')
  await slow.saying(/\d building/)
  shop.save({ version: (serving = 'newer') })
  await shop.shoal(0, 'up')
  const { status, said } = await slow.ended
  assert.equal(status, 1, said)
  assert.match(said, /has changed since this command began: revision \d+ was deployed/)
  assert.equal(await lab.fetch(1, PORT), 'newer')
})

test('two at once: a command that begins during a rollout waits for its end', async () => {
  const slowly = FILES['compose.yaml'].replace('monitor: 2s', 'monitor: 2s, delay: 15s')
  const first = developer.folder('first', { ...FILES, 'compose.yaml': slowly, version: 'first' }).start('up')
  await first.saying(/^shop_web: \d of 2/m)
  shop.save({ version: (serving = 'second') })
  assert.match(await shop.shoal(0, 'up'), /Waiting for another deployment of shop to end/)
  assert.equal((await first.ended).status, 0)
  assert.equal(await lab.fetch(1, PORT), 'second')
})

test('two at once: a command whose deployment is replaced says so, and takes nothing back', async () => {
  const never = `${FILES['compose.yaml']}    healthcheck: { test: ["CMD", "false"], start_period: 10m }\n`
  const first = developer.folder('unhealthy', { ...FILES, 'compose.yaml': never, version: 'unhealthy' }).start('up')
  await first.saying(/^shop_web: \d of 2/m)
  await shop.shoal(0, '--context', 'swarm', 'stack', 'rollback', '--detach=false', 'shop')
  const { status, said } = await first.ended
  assert.equal(status, 1, said)
  assert.match(said, /has replaced this deployment/)
  assert.equal(await lab.fetch(1, PORT), serving)
})
