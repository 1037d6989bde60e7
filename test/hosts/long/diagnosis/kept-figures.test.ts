import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Figures } from '../../../../src/features/diagnosis/model.ts'
import { appService, Shop } from '../../../support/diagnosis/shop.ts'
import { eventually } from '../../../support/until.ts'

const WAIT_MS = 90_000
const POLL_MS = 1000
const VISITS = 12

test("the figures outlive a daemon's restart, and a node that does not answer is named", async () => {
  await using shop = await Shop.start('shoalfigures', [[], ['python']])
  await shop.up(() => ({ services: { web: appService('web', { hostname: 'h2' }) } }))
  for (let visit = 0; visit < VISITS; visit++) (await shop.visit(2, 'web', '/', WAIT_MS)).resume()
  const counted = async (): Promise<Figures | undefined> => {
    const figures = (await shop.why('web')).Deployments[0]?.Figures
    return figures?.Requests === VISITS && figures.MemoryPeakBytes !== undefined ? figures : undefined
  }
  const before = await eventually('the visits are counted', WAIT_MS, counted, POLL_MS)

  await shop.lab.lab('stop', '2')
  const { UnreadNodes, Verdict } = await shop.why('web')
  assert.deepEqual([UnreadNodes.map(({ Node }) => Node), Verdict.Cause], [['h2'], 'unknown'])

  await shop.lab.start(2)
  const after = await eventually('the figures are back', WAIT_MS, counted, POLL_MS)
  assert.equal(after.P95Ms, before.P95Ms)
})
