/** Healthy traffic raises no trouble, and `shoal service why` blames nothing. `MINUTES=60` runs it for an hour. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import type { IncomingMessage } from 'node:http'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { WebSocket } from 'ws'
import type { TroublesJson } from '../../../../src/api/engine/trouble-json.ts'
import { SLOW_MS } from '../../../../src/features/diagnosis/api/traffic.ts'
import { appService, Shop } from '../../../support/diagnosis/shop.ts'

const MINUTES = Number(process.env['MINUTES'] ?? 2)
const RELEASE_MINUTES = MINUTES < 10 ? 1 : 5
const POLL_MS = 5_000
const PATIENCE_MS = 60_000
/** A verdict rests on at most this time. */
const WINDOW_MS = 140_000

/** Pages, long polls, WebSockets, slow downloads and impatient visitors, through both hosts. */
class Visitors {
  /** The times to the first byte, by the release that answered. */
  readonly times = new Map<string, number[]>()
  readonly ended = { pages: 0, polls: 0, messages: 0, downloads: 0 }
  /** When pages were slow in fact, as on a saturated machine. */
  readonly slowAtMs: number[] = []
  readonly #shop: Shop

  constructor(shop: Shop) {
    this.#shop = shop
    shop.every(125, async number => {
      // Steps of 37 spread the times evenly from 20 to 180 ms.
      const { tookMs, response } = await this.#timed(number, `/items/${number}?ms=${20 + ((number * 37) % 161)}`)
      if (tookMs >= 0.85 * SLOW_MS) this.slowAtMs.push(performance.now())
      response.resume()
      this.ended.pages++
    })
    shop.every(8_000, async number => {
      const { response } = await this.#timed(number, '/updates?ms=12000')
      response.resume()
      this.ended.polls++
    })
    shop.every(15_000, async number => {
      const { response } = await this.#timed(number, '/download')
      for await (const chunk of response) await sleep((chunk as Buffer).length / 1000)
      this.ended.downloads++
    })
    shop.every(7_000, async number => {
      const socket = new WebSocket('ws://web.test/socket', { agent: shop.agent(1 + (number % 2)) })
      socket.on('message', () => this.ended.messages++)
      await once(socket, 'close')
    })
    shop.every(3_000, number => shop.visit(1 + (number % 2), 'web', '/?ms=150', 50))
    shop.every(25_000, number => shop.visit(1 + (number % 2), 'web', '/updates?ms=12000', 3_000))
  }

  async #timed(number: number, path: string): Promise<{ tookMs: number; response: IncomingMessage }> {
    const startMs = performance.now()
    const response = await this.#shop.visit(1 + (number % 2), 'web', path, PATIENCE_MS)
    const tookMs = performance.now() - startMs
    const release = String(response.headers['x-release'])
    if (!this.times.has(release)) this.times.set(release, [])
    this.times.get(release)?.push(tookMs)
    return { tookMs, response }
  }
}

test(`${MINUTES} minutes of healthy traffic and deployments raise no trouble, and blame nothing`, async t => {
  await using shop = await Shop.start('shoalhealthy', [['python'], ['python']])
  const deploy = (release: number): Promise<void> =>
    shop.up(() => ({ services: { web: appService('web', { replicas: 2, environment: { RELEASE: `${release}` } }) } }))
  await deploy(1)
  const visitors = new Visitors(shop)
  const verdicts: Record<string, number> = {}
  const faults = new Set<string>()
  shop.every(POLL_MS, async () => {
    const [{ Troubles }, { Verdict }] = await Promise.all([shop.read<TroublesJson>('/shoal/troubles'), shop.why('web')])
    for (const { Kind, Title } of Troubles) if (Kind !== 'single-manager') faults.add(Title)
    verdicts[Verdict.Cause] = (verdicts[Verdict.Cause] ?? 0) + 1
    const wasSlow = visitors.slowAtMs.filter(atMs => atMs > performance.now() - WINDOW_MS).length >= 3
    if (!['none', 'unknown'].includes(Verdict.Cause) && !wasSlow) faults.add(`${Verdict.Title}. ${Verdict.Evidence}`)
  })

  for (let release = 1; release <= MINUTES / RELEASE_MINUTES; release++) {
    await Promise.all([release > 1 && deploy(release), sleep(RELEASE_MINUTES * 60_000)])
    const { Deployments } = await shop.why('web')
    const times = visitors.times.get(`${release}`)?.toSorted((a, b) => a - b) ?? []
    const measured = times[Math.ceil(0.95 * times.length) - 1] ?? NaN
    const { P95Ms = NaN, Requests } = Deployments.at(-1)?.Figures ?? {}
    const line = `release ${release}: p95 ${P95Ms} ms (${Requests}), measured ${measured.toFixed(0)} (${times.length})`
    t.diagnostic(line)
    assert.equal(Deployments.length, release)
    if (!(Math.abs(P95Ms - measured) <= 0.2 * measured)) faults.add(line)
  }
  t.diagnostic(JSON.stringify({ verdicts, ...visitors.ended, slowPages: visitors.slowAtMs.length }))
  assert.deepEqual([...faults], [])
  assert.ok(verdicts['none'] !== undefined && Object.values(visitors.ended).every(count => count > 0))
})
