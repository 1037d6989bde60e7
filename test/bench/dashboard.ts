/**
 * `npm run bench -- dashboard [nodes] [services] [tasks of each]`: the page in Chromium, through the gate, in front of
 * a simulated cluster. Measures the first picture, and the longest pause of the page's main thread under changes.
 */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { ApiClient } from '../../src/client/api-client.ts'
import { openLocalGate } from '../../src/dashboard/gate/local-gate.ts'
import { CryptoRandom } from '../../src/platform/clock/crypto-random.ts'
import { DESKTOP, launchBrowser } from '../support/browser.ts'
import { SimulatedCluster } from '../support/simulated-cluster.ts'
import { quantile } from './measure.ts'

const [nodes = 1_000, services = 100, replicas = 100] = process.argv.slice(2).map(Number)
const ROUNDS = 5
const CHANGES_PER_SECOND = 200
const STEP_MS = 50
const CHANGING_MS = 10_000
/** Notes the time of the frame after the one that has the map. */
const WATCH = `window.pictureMs = new Promise(done => new MutationObserver((_, observer) => {
    if (document.querySelector('.cells, .node-cards') === null) return
    observer.disconnect()
    requestAnimationFrame(() => setTimeout(() => done(performance.now())))
  }).observe(document, { childList: true, subtree: true }))`
const LONGEST_PAUSE = `new Promise(done => {
    const endMs = performance.now() + ${CHANGING_MS}
    let [lastMs, longestMs] = [performance.now(), 0]
    setInterval(() => {
      longestMs = Math.max(longestMs, performance.now() - lastMs)
      if ((lastMs = performance.now()) > endMs) done(longestMs)
    }, 10)
  })`

const folder = mkdtempSync(join(tmpdir(), 'shoal-dashboard-'))
process.once('exit', () => rmSync(folder, { recursive: true, force: true }))
const socketPath = join(folder, 'api.sock')
await using cluster = await SimulatedCluster.start({ socketPath, nodes, services, replicas })
const api = new ApiClient({ kind: 'unix', path: socketPath })
await using gate = await openLocalGate({
  api,
  pageFolder: 'dist/dashboard/page',
  user: 'bench',
  random: new CryptoRandom(),
  port: 0,
})
await using browser = await launchBrowser()

const times: number[] = []
for (let round = 1; round <= ROUNDS; round++) {
  await using page = await browser.newPage({ viewport: DESKTOP })
  await page.addInitScript(WATCH)
  await page.goto(gate.createLink())
  times.push(Math.round(await page.evaluate<number>('window.pictureMs')))
  if (round < ROUNDS) continue
  console.log(await page.locator('.heading p').innerText())
  console.log(`first picture: ${quantile(times, 0.5)} ms, the median of ${times.join(', ')}`)
  const [pause, startMs] = [page.evaluate<number>(LONGEST_PAUSE), performance.now()]
  for (let dueMs = STEP_MS; dueMs <= CHANGING_MS; dueMs += STEP_MS) {
    await cluster.touchTasks((CHANGES_PER_SECOND * STEP_MS) / 1000)
    await sleep(Math.max(0, startMs + dueMs - performance.now()))
  }
  console.log(`longest pause under ${CHANGES_PER_SECOND} changes a second: ${Math.round(await pause)} ms`)
  if (process.env['PICTURE'] !== undefined) await page.screenshot({ path: process.env['PICTURE'] })
}
