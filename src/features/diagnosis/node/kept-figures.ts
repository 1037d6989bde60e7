import { join } from 'node:path'
import type { HostResources } from '../../../api/swarm/load/resource-step.ts'
import { REQUEST_STEP_MS } from '../../../api/swarm/response-times.ts'
import { lineOf, SLOT_BYTES, StepRing, type Entry } from './step-ring.ts'
import { addSums, NO_SUMS, type ServiceSums } from './sums.ts'

export interface Tier {
  readonly file: string
  readonly stepMs: number
  readonly steps: number
  /** The tier from which this one is added up. */
  readonly finer?: Tier
}

export const HOUR: Tier = { file: 'hour.ring', stepMs: REQUEST_STEP_MS, steps: 360 }
export const DAY: Tier = { file: 'day.ring', stepMs: 300_000, steps: 288, finer: HOUR }
export const FORTNIGHT: Tier = { file: 'fortnight.ring', stepMs: 3_600_000, steps: 336, finer: DAY }

/** The keys of a step that are no service's id: its HostResources, and a mark that some figures are missing. */
export const HOST_KEY = '#host'
export const INCOMPLETE_KEY = '#incomplete'

/** Room in a slot for the host and the marks. */
const RESERVED_BYTES = 8_192
/** A step is added up this long after its end, because the ingress reports late after a restart of the daemon. */
const ROLL_UP_AFTER_MS = 60_000

export interface NewFigures {
  /** A time within the step. */
  readonly atMs: number
  readonly services: ReadonlyMap<string, ServiceSums>
  readonly host?: HostResources
  readonly isIncomplete?: boolean
}

export function figuresFolder(dataRoot: string): string {
  return join(dataRoot, 'diagnosis')
}

/** This node's figures of all services for 14 days, in three ring files. It holds none of them in memory. */
export class KeptFigures {
  readonly #folder: string
  /** The newest step of each tier that has been added up. */
  readonly #rolledUp = new Map<Tier, number>()

  constructor(folder: string) {
    this.#folder = folder
  }

  /** Requests and resources arrive separately, and each may fill half of a slot. Calls must not overlap. */
  async add({ atMs, services, host, isIncomplete = false }: NewFigures): Promise<void> {
    const step = Math.floor(atMs / HOUR.stepMs)
    const lines = fittingLines(step, services, SLOT_BYTES / 2 - RESERVED_BYTES)
    if (isIncomplete || lines.length < services.size) lines.push(lineOf(step, [INCOMPLETE_KEY, true]))
    if (host !== undefined) lines.push(lineOf(step, [HOST_KEY, host]))
    await using ring = await StepRing.openToWrite(join(this.#folder, HOUR.file), HOUR.steps)
    await ring.append(step, Buffer.concat(lines))
  }

  /** Adds up the steps of the coarse tiers that have ended, also those from before a restart. */
  async rollUp(nowMs: number): Promise<void> {
    for (const tier of [DAY, FORTNIGHT]) {
      const newest = Math.floor((nowMs - ROLL_UP_AFTER_MS) / tier.stepMs) - 1
      if (this.#rolledUp.get(tier) === newest) continue
      await using ring = await StepRing.openToWrite(join(this.#folder, tier.file), tier.steps)
      for (let step = Math.floor(oldestMs(tier.finer ?? tier, nowMs) / tier.stepMs); step <= newest; step++) {
        if (await ring.has(step)) continue
        const services = await this.#sumsOf(tier, step, nowMs)
        await ring.append(step, Buffer.concat(fittingLines(step, services, SLOT_BYTES - RESERVED_BYTES)))
      }
      this.#rolledUp.set(tier, newest)
    }
  }

  /**
   * Yields the entries of each step in a span, oldest first, with the step's start. Steps that have not been added up
   * yet come from the finer tiers.
   */
  async *read(
    tier: Tier,
    span: { readonly fromMs: number; readonly untilMs?: number; readonly nowMs: number },
    keys?: readonly string[],
  ): AsyncIterable<readonly [atMs: number, entries: readonly Entry[]]> {
    const { nowMs, untilMs = Infinity } = span
    const { stepMs, finer } = tier
    const endMs = Math.min(untilMs, nowMs + 1)
    const fromMs = Math.max(span.fromMs, oldestMs(tier, nowMs))
    if (fromMs >= endMs) return
    await using ring = await StepRing.open(join(this.#folder, tier.file), tier.steps)
    for await (const [step, entries] of ring.read(Math.floor(fromMs / stepMs), Math.ceil(endMs / stepMs) - 1, keys)) {
      const atMs = step * stepMs
      if (entries !== undefined) yield [atMs, entries]
      else if (finer !== undefined)
        yield* this.read(finer, { fromMs: Math.max(fromMs, atMs), untilMs: atMs + stepMs, nowMs }, keys)
    }
  }

  /** Only the figures of tasks outlive the hour. */
  async #sumsOf(tier: Tier, step: number, nowMs: number): Promise<ReadonlyMap<string, ServiceSums>> {
    const services = new Map<string, ServiceSums>()
    const span = { fromMs: step * tier.stepMs, untilMs: (step + 1) * tier.stepMs, nowMs }
    for await (const [, entries] of this.read(tier, span))
      for (const [key, value] of entries) {
        if (key === HOST_KEY || key === INCOMPLETE_KEY) continue
        const { tasks } = addSums(services.get(key) ?? NO_SUMS, { tasks: (value as ServiceSums).tasks })
        services.set(key, { tasks })
      }
    return services
  }
}

function oldestMs({ stepMs, steps }: Tier, nowMs: number): number {
  return Math.max(0, Math.floor(nowMs / stepMs) - steps + 1) * stepMs
}

/** The lines of as many services as fit. All get room for their tasks before any gets room for its paths. */
function fittingLines(step: number, services: ReadonlyMap<string, ServiceSums>, bytesMax: number): Buffer[] {
  let left = bytesMax
  const fitting: { readonly entry: Entry; readonly short: Buffer }[] = []
  for (const entry of services) {
    const short = lineOf(step, [entry[0], { ...entry[1], paths: undefined }])
    if (short.length > left) continue
    left -= short.length
    fitting.push({ entry, short })
  }
  return fitting.map(({ entry, short }) => {
    const whole = lineOf(step, entry)
    if (whole.length - short.length > left) return short
    left -= whole.length - short.length
    return whole
  })
}
