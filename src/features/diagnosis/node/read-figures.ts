import type { HostResources } from '../../../api/swarm/load/resource-step.ts'
import { DIAGNOSIS_RANGES, type DiagnosisRange } from '../model.ts'
import { DAY, FORTNIGHT, HOST_KEY, HOUR, INCOMPLETE_KEY, KeptFigures, type Tier } from './kept-figures.ts'
import type { Entry } from './step-ring.ts'
import { addSums, NO_SUMS, totalOf, type PathSums, type ServiceSums, type TaskSums, type Total } from './sums.ts'

/** The steps on which a verdict may rest: two minutes, and the step that is under way. */
export const RECENT_STEPS = 13

const TIERS: Readonly<Record<DiagnosisRange, Tier>> = { '1h': HOUR, '24h': DAY, '7d': FORTNIGHT, '14d': FORTNIGHT }

export interface FiguresQuery {
  readonly serviceId: string
  /** Its databases and other dependencies, of which only the recent steps are wanted. */
  readonly databaseIds: readonly string[]
  readonly range: DiagnosisRange
  /** How long the service has existed. Older steps are not read. */
  readonly ageMs: number
}

/** Lists are indexed by age, so that the nodes' clocks need not agree. JSON has null for a gap. */
export type ByAge<T> = readonly (T | null | undefined)[]

/** One node's share of a service's figures. */
export interface NodeFigures {
  /** By service id. */
  readonly recent: Readonly<Record<string, ByAge<ServiceSums>>>
  readonly host: ByAge<HostResources>
  /** The recent steps lack figures, because the node had too many. */
  readonly isIncomplete: boolean
  readonly hour: ByAge<Total>
  /** The points of the asked range, unless that is the hour. */
  readonly series: ByAge<Total>
  /** In the last hour. */
  readonly paths: readonly PathSums[]
  /** In all the time that is kept. */
  readonly tasks: readonly TaskSums[]
}

export async function readFigures(folder: string, query: FiguresQuery, nowMs: number): Promise<NodeFigures> {
  const { serviceId, range } = query
  const kept = new KeptFigures(folder)
  async function* stepsOf(tier: Tier): AsyncIterable<readonly [number, ServiceSums]> {
    for await (const [atMs, entries] of kept.read(tier, { fromMs: nowMs - query.ageMs - HOUR.stepMs, nowMs }, [
      serviceId,
    ]))
      if (entries.length > 0) yield [atMs, sumsIn(entries, serviceId)]
  }
  const addPoint = (points: Total[], of: DiagnosisRange, atMs: number, { tasks }: ServiceSums): void => {
    const age = ageOf(atMs, nowMs, DIAGNOSIS_RANGES[of].stepMs)
    if (age < DIAGNOSIS_RANGES[of].points) points[age] = totalOf([points[age] ?? {}, ...tasks])
  }

  const hour: Total[] = []
  let ofHour = NO_SUMS
  for await (const [atMs, sums] of stepsOf(HOUR)) {
    addPoint(hour, '1h', atMs, sums)
    ofHour = addSums(ofHour, { ...sums, tasks: [] })
  }
  const series: Total[] = []
  if (range !== '1h') for await (const [atMs, sums] of stepsOf(TIERS[range])) addPoint(series, range, atMs, sums)
  let all = NO_SUMS
  for await (const [, { tasks }] of stepsOf(FORTNIGHT)) all = addSums(all, { tasks })
  return { ...(await readRecent(kept, query, nowMs)), hour, series, paths: ofHour.paths ?? [], tasks: all.tasks }
}

async function readRecent(
  kept: KeptFigures,
  { serviceId, databaseIds }: FiguresQuery,
  nowMs: number,
): Promise<Pick<NodeFigures, 'recent' | 'host' | 'isIncomplete'>> {
  const recent = new Map([serviceId, ...databaseIds].map(id => [id, [] as ServiceSums[]]))
  const host: HostResources[] = []
  let isIncomplete = false
  const span = { fromMs: nowMs - (RECENT_STEPS - 1) * HOUR.stepMs, nowMs }
  for await (const [atMs, entries] of kept.read(HOUR, span, [...recent.keys(), HOST_KEY, INCOMPLETE_KEY])) {
    const age = ageOf(atMs, nowMs, HOUR.stepMs)
    for (const [id, steps] of recent) steps[age] = sumsIn(entries, id)
    for (const [key, value] of entries) if (key === HOST_KEY) host[age] = value as HostResources
    isIncomplete ||= entries.some(([key]) => key === INCOMPLETE_KEY)
  }
  return { recent: Object.fromEntries(recent), host, isIncomplete }
}

function sumsIn(entries: readonly Entry[], serviceId: string): ServiceSums {
  return entries.reduce(
    (sums, [key, value]) => (key === serviceId ? addSums(sums, value as ServiceSums) : sums),
    NO_SUMS,
  )
}

function ageOf(atMs: number, nowMs: number, stepMs: number): number {
  return Math.floor(nowMs / stepMs) - Math.floor(atMs / stepMs)
}
