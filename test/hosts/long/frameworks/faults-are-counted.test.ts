/** The other tests of this folder expect no fault, so this one shows that their visitors would notice one. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { launchBrowser } from '../../../support/browser.ts'
import { until } from '../../../support/until.ts'
import { Tab, Tally } from './trial/visitors.ts'

const PAGE = `<p>Hello, ada</p><button id="show" onclick="import('/chart.js')">Show</button>`

test('a tab counts a missing script as a failed request, a script error and a failed action', async context => {
  const browser = await launchBrowser()
  context.after(async () => browser.close())
  const profile = await browser.newContext()
  await profile.route('**/notes', async route => route.fulfill({ contentType: 'text/html', body: PAGE }))
  await profile.route('**/chart.js', async route => route.fulfill({ status: 404 }))
  const tally = new Tally()
  const tab = await Tab.open(profile, tally)
  await tab.load()
  tally.assertFaultless()

  await tab.showChart(1)
  await until(() => tally.scriptErrors.length > 0)
  assert.equal(tally.summary(), '1 of 2 requests failed; 1 script errors; 1 of 2 actions failed')
  assert.throws(() => tally.assertFaultless(), /GET https:\/\/app\.example\.com\/chart\.js: 404/)
})
