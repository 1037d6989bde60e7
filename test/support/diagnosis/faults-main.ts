/**
 * A lab with planted faults, for a person to diagnose: `node dist/test/support/diagnosis/faults-main.js [FAULT...]`
 * plants those, or all, in services of its own choice. It ends after MINUTES (20), or on SIGINT or SIGTERM.
 */
import { randomInt } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { eventually } from '../until.ts'
import { FAULTS, FaultyShop, SERVICES } from './faults.ts'

const wanted = process.argv.slice(2)
const faults = FAULTS.filter(fault => wanted.length === 0 || wanted.includes(fault))
if (faults.length < wanted.length) throw new Error(`the faults are ${FAULTS.join(', ')}`)
const stop = new AbortController()
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => stop.abort())
const left = [...SERVICES]
const shuffled = SERVICES.flatMap(() => left.splice(randomInt(left.length), 1))

await using faulty = await FaultyShop.start(process.env['LAB'] ?? 'shoalfaults', shuffled)
const { shop } = faulty
const hasBaseline = async (): Promise<true | undefined> =>
  (await shop.why(faulty.serviceOf('revision'))).Recent.Figures.Requests >= 20 || undefined
await eventually('the healthy shop has had visitors', 120_000, hasBaseline, 5_000)
await Promise.all(faults.map(fault => faulty.plant(fault)))
const answers = join(shop.lab.folder, 'answers')
writeFileSync(answers, faults.map(fault => `shop_${faulty.serviceOf(fault)}: ${fault}\n`).join(''))
console.log(`Planted. Use DOCKER_HOST=unix://${shop.lab.socket(1)}. The answers are in ${answers}.`)
await sleep(Number(process.env['MINUTES'] ?? 20) * 60_000, undefined, stop).catch(() => undefined)
