/**
 * Visits every state that a number of events can lead to. From each state the cluster proceeds by itself until it comes
 * to rest or repeats a state, and each event can happen between any two of those steps.
 */
import { proceed, runningCluster, Unstable, type Cluster } from './cluster.ts'
import { describeState } from './describe.ts'
import { eventsIn } from './events.ts'
import { checkEnding, checkRest, checkStops, liveTasks, Violation } from './invariants.ts'
import { findScenario, scenarioText, WEB, type Scenario } from './scenario.ts'
import { checkRestarts, checkStarts } from './start-order.ts'
import { checkWaits } from './waits.ts'

const STEPS_MAX = 1_000

export interface Depth {
  /** Events of all kinds. */
  readonly events: number
  /** How many of them may be other events than updates and rollbacks. */
  readonly others: number
  /** The names of the events that may happen; by default all. */
  readonly only?: RegExp
}

export interface Story {
  readonly scenario: string
  /** The names of events. A number stands for that many steps of the cluster. */
  readonly steps: readonly (string | number)[]
}

export interface Finding {
  readonly fault: string
  readonly story: Story
}

interface Visit {
  readonly reach: () => Cluster
  readonly steps: Story['steps']
  readonly others: number
}

export interface Exploration {
  readonly states: number
  /** For each kind of fault, one of the stories with the fewest events. */
  readonly findings: readonly Finding[]
}

export function explore(scenario: Scenario, depth: Depth, stopsAtFault = false): Exploration {
  /** By state: the fewest other events that lead to it. */
  const seen = new Map<string, number>()
  const findings = new Map<string, Finding>()
  let visits: Visit[] = [{ reach: () => runningCluster(scenario), steps: [], others: 0 }]
  for (let events = 0; events <= depth.events; events++) {
    const next: Visit[] = []
    for (const { reach, steps, others } of visits) {
      if (stopsAtFault && findings.size > 0) break
      const fault = follow(reach, (cluster, state, count) => {
        if ((seen.get(state) ?? Infinity) <= others) return false
        seen.set(state, others)
        for (const { name, kind, happen } of events < depth.events ? eventsIn(cluster) : []) {
          const visit = { steps: [...steps, count, name], others: others + Number(kind !== 'update') }
          if (visit.others <= depth.others && depth.only?.test(name) !== false)
            next.push({ ...visit, reach: () => happen(checkDecision) })
        }
        return true
      })
      if (fault !== undefined && !findings.has(fault))
        findings.set(fault, { fault, story: { scenario: scenarioText(scenario), steps: steps.slice(1) } })
    }
    visits = next.sort((a, b) => a.others - b.others)
  }
  return { states: seen.size, findings: [...findings.values()] }
}

/** Plays a story to its end. @returns its fault, if any */
export function play({ scenario, steps }: Story, log: (text: string) => void = () => undefined): string | undefined {
  const logged = (cluster: Cluster): Cluster => {
    log(describeState(cluster))
    return cluster
  }
  const reach = (): Cluster => {
    let cluster = runningCluster(findScenario(scenario))
    for (const step of steps) {
      if (typeof step === 'number') {
        for (let count = 0; count < step; count++) cluster = proceed(logged(cluster), checkDecision) ?? cluster
        continue
      }
      const event = eventsIn(logged(cluster)).find(({ name }) => name === step)
      if (event === undefined) throw new Error(`"${step}" cannot happen here:\n${describeState(cluster)}`)
      log(`=== ${step}`)
      cluster = event.happen(checkDecision)
    }
    return cluster
  }
  return follow(reach, cluster => logged(cluster) === cluster)
}

/**
 * Lets the cluster proceed until it rests, repeats a state, or `visit` returns false.
 * @returns the first fault
 */
function follow(
  reach: () => Cluster,
  visit: (cluster: Cluster, state: string, count: number) => boolean,
): string | undefined {
  const path = new Map<string, Cluster>()
  try {
    for (let cluster = reach(), count = 0; ; count++) {
      if (count > STEPS_MAX) throw new Unstable('the cluster never comes to rest')
      const state = describeState(cluster)
      const earlier = path.get(state)
      if (earlier === undefined && !visit(cluster, state, count)) return undefined
      path.set(state, cluster)
      checkWaits(cluster)
      checkRestarts(cluster)
      const next = proceed(cluster, checkDecision)
      const isLoop = earlier !== undefined && earlier.taskCount < cluster.taskCount
      if (next === undefined || isLoop) {
        const lasting = liveTasks(cluster).filter(({ id }) => !isLoop || earlier.view.get('task', id) !== undefined)
        return void checkRest(cluster, lasting)
      }
      cluster = next
    }
  } catch (error) {
    if (error instanceof Violation || error instanceof Unstable) return error.message
    throw error
  }
}

function checkDecision(before: Cluster, after: Cluster, serviceId: string): void {
  if (before.view === after.view) return
  checkStarts(before, after, serviceId)
  if (serviceId !== WEB) return
  checkStops(before, after)
  checkEnding(before, after)
}
