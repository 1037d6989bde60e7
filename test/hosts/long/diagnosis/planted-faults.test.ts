/** `shoal service why` names eight faults of a real shop. `ROUNDS=3` repeats them; `DRAFT=1` prints them. */
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { shoalOk } from '../../../support/dashboard-lab.ts'
import { FAULTS, FaultyShop, type Fault } from '../../../support/diagnosis/faults.ts'
import { dispose } from '../../../support/dispose.ts'
import { eventually } from '../../../support/until.ts'

const ROUNDS = Number(process.env['ROUNDS'] ?? 1)
const NAMED_WITHIN_MS = 120_000
/** Kills count for two minutes. */
const CLEARED_WITHIN_MS = 180_000
const POLL_MS = 5_000
const WORDS: Readonly<Record<Fault, RegExp>> = {
  'cpu-limit': /^Cause: shop_web is held back by its CPU limit of 0\.07\.\n.*\nRemedy: Raise .*limits\.cpus/m,
  neighbour: /^Cause: A neighbour takes the CPUs of h3: batch_encoder\.$/m,
  'memory-limit': /^Cause: shop_search is killed at its memory limit of 96MiB\.$/m,
  'full-host': /^Cause: h3 ran out of memory\.\n.* was batch_importer, /m,
  replica: /^shop_cart\.1 on h2 [^]*^Cause: One replica is slow: shop_cart\.1 on h2\.$/m,
  revision: /^before [^]*^since [^]*^Cause: The last deployment made shop_account slower\.$/m,
  path: /^\/report [^]*^Cause: One path is slow: \/report\.$/m,
  'database-lock': /^Cause: shop_orders waits for a lock in the database shop_db\.$/m,
}

let faulty: FaultyShop
let viewer: string
let deployer: string
before(async () => {
  faulty = await FaultyShop.start('shoalwhy')
  viewer = await shoalOk(faulty.shop.lab, 1, 'token', 'create', 'reader', '--role', 'viewer')
  deployer = await shoalOk(faulty.shop.lab, 1, 'token', 'create', 'ci', '--stack', 'shop')
})
after(async () => dispose(faulty))

/** @returns the seconds until the fault's service has this cause */
async function secondsUntil(fault: Fault, cause: string, limitMs: number): Promise<number> {
  const startMs = performance.now()
  const probe = async (): Promise<true> => {
    const { Verdict, Recent } = await faulty.shop.why(faulty.serviceOf(fault))
    if (process.env['DRAFT']) console.log(`${fault}, awaiting ${cause}: ${Verdict.Title}. ${Verdict.Evidence}`)
    assert.equal(Verdict.Cause, cause, JSON.stringify([Verdict, Recent]))
    return true
  }
  await eventually(`the cause is ${cause}`, limitMs, probe, POLL_MS)
  return Math.round((performance.now() - startMs) / 1000)
}

async function whyAs(token: string, service: string): Promise<string> {
  const { stdout, stderr } = await faulty.shop.runAs(token, 'service', 'why', service)
  if (process.env['DRAFT']) console.log(stdout + stderr)
  return stdout + stderr
}

test('nothing is blamed in the healthy shop', async () => {
  await Promise.all(FAULTS.map(fault => secondsUntil(fault, 'none', CLEARED_WITHIN_MS)))
})

for (let round = 1; round <= ROUNDS; round++)
  test(`round ${round}`, { concurrency: true }, async suite => {
    const plant = (fault: Fault): Promise<void> =>
      suite.test(`${fault} is named within two minutes, also to a viewer, and not once it is mended`, async t => {
        const service = `shop_${faulty.serviceOf(fault)}`
        await faulty.plant(fault)
        try {
          t.diagnostic(`${fault}: named after ${await secondsUntil(fault, fault, NAMED_WITHIN_MS)} s`)
          assert.match(await whyAs(viewer, service), WORDS[fault])
          if (fault === 'neighbour' || fault === 'full-host') {
            assert.match(await whyAs(deployer, service), /^(?![^]*batch_)[^]*a workload outside your stacks/)
            assert.match(await whyAs(deployer, fault === 'neighbour' ? 'batch_encoder' : 'batch_importer'), /not found/)
          }
        } finally {
          await faulty.mend(fault)
        }
        t.diagnostic(`${fault}: cleared after ${await secondsUntil(fault, 'none', CLEARED_WITHIN_MS)} s`)
      })
    await Promise.all(FAULTS.map(plant))
  })
