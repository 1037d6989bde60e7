/** `shoal service why` names thirteen faults of a real shop. `ROUNDS=3` repeats them; `DRAFT=1` prints them. */
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import type { TroublesJson } from '../../../../src/api/engine/trouble-json.ts'
import { shoalOk } from '../../../support/dashboard-lab.ts'
import { CAUSES, FAULTS, FaultyShop, type Fault } from '../../../support/diagnosis/faults.ts'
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
  thrashing: /^Cause: shop_archive is thrashing at its memory limit of 64MiB\.$/m,
  descriptors: /^Cause: In the application: requests fail\.$/m,
  dependency: /^Cause: shop_login depends on shop_cache, which is down\.\n.*no replicas/m,
  'packet-loss': /^Cause: The network loses packets of shop_feed on h2\.$/m,
  workers: /^Cause: In the application: it waits rather than computes\.$/m,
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

async function slowSiteTrouble(service: string): Promise<string | undefined> {
  const { Troubles } = await faulty.shop.read<TroublesJson>('/shoal/troubles')
  return Troubles.find(({ Title }) => Title === `Requests to ${service} have become slow`)?.Kind
}

test('nothing is blamed in the healthy shop', async () => {
  await Promise.all(FAULTS.map(fault => secondsUntil(fault, 'none', CLEARED_WITHIN_MS)))
  // A site counts as quick after a minute of prompt responses.
  const isKnown = async (): Promise<true | undefined> =>
    ((await faulty.shop.why(faulty.serviceOf('workers'))).Deployments[0]?.Figures.Requests ?? 0) >= 70 || undefined
  await eventually('the shop has had visitors for a minute', CLEARED_WITHIN_MS, isKnown, POLL_MS)
})

for (let round = 1; round <= ROUNDS; round++)
  test(`round ${round}`, { concurrency: true }, async suite => {
    const plant = (fault: Fault): Promise<void> =>
      suite.test(`${fault} is named within two minutes, also to a viewer, and not once it is mended`, async t => {
        const service = `shop_${faulty.serviceOf(fault)}`
        await faulty.plant(fault)
        try {
          t.diagnostic(`${fault}: named after ${await secondsUntil(fault, CAUSES[fault], NAMED_WITHIN_MS)} s`)
          assert.match(await whyAs(viewer, service), WORDS[fault])
          if (fault === 'workers')
            assert.equal(
              await eventually('it is a trouble', CLEARED_WITHIN_MS, () => slowSiteTrouble(service), POLL_MS),
              'slow-responses',
            )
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
