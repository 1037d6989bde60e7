/** Plays a story: starts the cluster, takes the steps, lets it come to rest, and removes everything. */
import { make } from '../../../src/api/codec/codec.ts'
import { hasCode, messageOf, ShoalError } from '../../../src/base/errors.ts'
import type { EventCounts } from '../sim-events.ts'
import { BACKUPS_RESTORE } from './backups/sim-repository.ts'
import type { WorldFeature } from './feature.ts'
import { typeOf, type Step, type Story } from './story.ts'
import { World } from './world.ts'

const CHECK_MS = 5_000
/** The longest wait in a story is two syncs and their rollbacks, each of which may stall for ten minutes. */
const SETTLE_MS_MAX = 60 * 60_000
/** A new cluster may be switched off for hours. */
const SEQUEL_MS_MAX = 9 * 60 * 60_000
const REMOVAL_MS_MAX = 5 * 60_000
/** Long enough for the alert about a service below its replicas, which is due after two minutes. */
const REST_MS = 200_000

export interface Outcome {
  readonly failure: Error | undefined
  readonly endMs: number
  readonly timeline: readonly string[]
  readonly events: EventCounts
  /** Two runs of a story have the same. */
  readonly fingerprint: number
}

export interface PlayOptions {
  /** The invariant that may fail the run; by default all. */
  readonly only?: string | undefined
  /** Ends the run early, at this simulated time. */
  readonly untilMs?: number
}

export async function playStory(
  story: Story,
  features: readonly WorldFeature[],
  options: PlayOptions,
): Promise<Outcome> {
  const first = new World(story, features, options.only)
  const outcome = await run(first, () => play(first, features), options)
  const sequel = first.observers.map(observer => observer.sequel?.()).find(each => each !== undefined)
  const { only = BACKUPS_RESTORE, untilMs = Infinity } = options
  const isOver = outcome.failure !== undefined || outcome.endMs >= untilMs
  if (sequel === undefined || isOver || ![BACKUPS_RESTORE, 'NoCrash'].includes(only)) return outcome
  // The other invariants need the history of the lost cluster, such as the alerts that it has sent.
  const next = new World(sequel, features, only, first)
  const last = await run(next, () => next.clock.sleep(outcome.endMs).then(() => takeSteps(next, features)), options)
  return { ...last, timeline: [...outcome.timeline, ...last.timeline] }
}

async function run(
  world: World,
  work: () => Promise<void>,
  { only, untilMs = Infinity }: PlayOptions,
): Promise<Outcome> {
  let isOver = false
  void work()
    .catch((error: unknown) => fail(world, error))
    .finally(() => (isOver = true))
  await world.sim.clock.run(untilMs, () => isOver || world.failure !== undefined)
  // Control loops log a refused transaction and try again, so nothing else need notice it.
  const logged = world.hosts.flatMap(({ manager }) => manager.logger.lines.map(({ fields }) => fields['err']))
  const refusal = logged.find(error => hasCode(error, 'invariant-violated'))
  if (refusal !== undefined && (only ?? 'NoCrash') === 'NoCrash') fail(world, refusal)
  const { failure, timeline, sim } = world
  const outcome = {
    failure,
    endMs: world.nowMs,
    timeline: [...timeline],
    events: sim.events.counts,
    fingerprint: sim.events.fingerprint,
  }
  await Promise.all(world.hosts.flatMap(host => [host.killDaemon(), host.manager.kill()]))
  return outcome
}

async function takeSteps(world: World, features: readonly WorldFeature[]): Promise<void> {
  const { observers, clock } = world
  await startCluster(world)
  for (const observer of observers) await observer.setUp?.()
  const running = new Set<Step>()
  for (const step of world.story.steps) {
    await clock.sleep(step.afterMs)
    running.add(step)
    void take(world, step, features).then(() => running.delete(step))
  }
  // Some commands queue behind each other, so each has its own time.
  for (const step of running)
    await settle(world, () => (running.has(step) ? `${step.kind} has not ended` : undefined), {
      quietMs: 0,
      maxMs: world.lost === undefined ? SETTLE_MS_MAX : SEQUEL_MS_MAX,
    })
  world.log('faults and commands have ended')
}

async function play(world: World, features: readonly WorldFeature[]): Promise<void> {
  const { observers } = world
  await takeSteps(world, features)
  for (const observer of observers) await observer.afterSteps?.()
  const ask = (question: 'pending' | 'leftover') => (): string | undefined =>
    observers.map(observer => observer[question]?.()).find(answer => answer !== undefined)
  await settle(world, ask('pending'), { quietMs: REST_MS, maxMs: SETTLE_MS_MAX })
  for (const observer of observers) await observer.atRest?.()
  world.log('everything is removed')
  // In reverse, so that nothing deploys again what the first features remove.
  for (const observer of observers.toReversed()) await observer.cleanUp?.()
  await settle(world, ask('leftover'), { quietMs: 0, maxMs: REMOVAL_MS_MAX })
  for (const observer of observers) observer.atEnd?.()
}

async function startCluster(world: World): Promise<void> {
  const [founder, ...others] = world.hosts
  const endMs = world.nowMs + SETTLE_MS_MAX
  const until = async (isTrue: () => boolean): Promise<void> => {
    for (; !isTrue(); await world.clock.sleep(250))
      if (world.nowMs > endMs) throw new Error('the cluster failed to start')
  }
  founder?.start()
  await until(() => world.leader !== undefined)
  await world.write(tx => {
    for (const { name: id, isManager } of others) {
      const role = isManager ? 'manager' : 'worker'
      tx.create('node', make('Node', { id, role, spec: { annotations: {}, role, availability: 'active' } }))
    }
  })
  for (const host of others) host.start()
  await until(() => world.view.list('node').every(({ status }) => status?.state === 'ready'))
  await until(() => world.hosts.every(({ isManager, manager }) => !isManager || manager.hasLeader))
}

async function take(world: World, step: Step, features: readonly WorldFeature[]): Promise<void> {
  const type = typeOf(step, features)
  const text = type.tell(step.args)
  world.log(text)
  world.count(`step: ${step.kind}`)
  try {
    await type.run(world, step.args)
  } catch (error) {
    if (!(error instanceof ShoalError) || error.kind === 'internal') return fail(world, error)
    world.log(`refused: ${text.split('\n')[0]}: ${messageOf(error)}`)
    world.count(`refused: ${step.kind}`)
  }
}

/** Waits until `ask` has named nothing for `quietMs`. */
async function settle(
  world: World,
  ask: () => string | undefined,
  { quietMs, maxMs }: { readonly quietMs: number; readonly maxMs: number },
): Promise<void> {
  const endMs = world.nowMs + maxMs
  for (let busyAtMs = world.nowMs; ;) {
    await world.clock.sleep(CHECK_MS)
    const open = ask()
    if (open === undefined && world.nowMs - busyAtMs >= quietMs) return
    if (open === undefined) continue
    busyAtMs = world.nowMs
    const invariant = world.lost === undefined ? 'Converges' : BACKUPS_RESTORE
    if (busyAtMs > endMs) return world.violate(invariant, `after ${maxMs / 60_000} minutes: ${open}`)
  }
}

function fail(world: World, error: unknown): void {
  world.failure ??= error instanceof Error ? error : new Error(String(error))
}
