/** Runs long tests beside each other. Most of them wait more than they work, but in bursts that no table can tell. */
import { cpus } from 'node:os'
import { dirname } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { groupBy } from '../../../src/base/group-by.ts'
import { longTestOf } from './long-tests.ts'

const MEASURE_MS = 8_000
/** Another file starts only while this much of a core is idle. Tests on a saturated machine miss their deadlines. */
const IDLE_CORES_MIN = 0.7

/** Judges the diagnosis of an emulated machine. Other load would be a real fault there, and a different one. */
const ALONE = 'test/hosts/machines/diagnosis.test.ts'

interface Options {
  readonly concurrency: number
  /** Watches the CPUs for a while. */
  readonly hasIdleCpu?: () => Promise<boolean>
}

/** Files of one folder share helpers, downloads and labs, so they take turns. So do those that make the package. */
export const queueOf = (file: string): string => dirname(file).replace('long/installation', 'machines')

const sumOf = (files: readonly string[]): number =>
  files.reduce((sum, file) => sum + (longTestOf(file)?.seconds ?? 0), 0)

/** The longest queue goes first, so that none is left to run alone at the end. */
export async function runSideBySide(
  files: readonly string[],
  run: (file: string) => Promise<void>,
  { concurrency, hasIdleCpu = measureIdleCpu }: Options,
): Promise<void> {
  const waiting = new Set(files.filter(file => file !== ALONE))
  const running = new Map<string, Promise<false>>()
  while (waiting.size > 0) {
    const free = [...groupBy(waiting, queueOf)].flatMap(([queue, rest]) => (running.has(queue) ? [] : [rest]))
    const file = free.sort((a, b) => sumOf(b) - sumOf(a))[0]?.[0]
    if (file === undefined || running.size >= concurrency) await Promise.race(running.values())
    else if (running.size === 0 || (await Promise.race([hasIdleCpu(), ...running.values()]))) {
      waiting.delete(file)
      const ended = run(file).finally(() => running.delete(queueOf(file)))
      running.set(
        queueOf(file),
        ended.then(() => false),
      )
    }
  }
  await Promise.all(running.values())
  if (files.includes(ALONE)) await run(ALONE)
}

/** Work at a low priority gives way, so it counts as idle. */
async function measureIdleCpu(): Promise<boolean> {
  const idleMs = (): number => cpus().reduce((sum, { times }) => sum + times.idle + times.nice, 0)
  const before = idleMs()
  await sleep(MEASURE_MS, undefined, { ref: false })
  return idleMs() - before >= IDLE_CORES_MIN * MEASURE_MS
}
