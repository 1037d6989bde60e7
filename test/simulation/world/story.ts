/** A story is everything that a run does to its cluster, as plain data: it can be printed, stored and shrunk. */
import assert from 'node:assert/strict'
import { SeededRandom } from '../../../src/platform/clock/seeded-random.ts'
import { Dice } from './dice.ts'
import type { ActionType, WorldFeature } from './feature.ts'
import type { ServiceFile, StackFile } from './stack-file.ts'

export interface Story {
  /** Decides the timing of messages, disks and containers. */
  readonly seed: number
  readonly managers: number
  readonly workers: number
  /** How many hosts a lost cluster had, whose names are not used again. */
  readonly hostsBefore?: number
  readonly steps: readonly Step[]
  /** The names of the features that it was drawn with. */
  readonly features?: readonly string[]
}

export interface Step {
  /** Time since the step before began. */
  readonly afterMs: number
  readonly kind: string
  readonly args: unknown
}

const STEPS_MAX = 24
/** Share of the actions of a feature that a seed uses. Leaving some out lets the others meet more often. */
const ACTION_SHARE = 0.7
/** Keeps the story's random numbers apart from those of the timing. */
const STORY_SALT = 0x5bd1e995

export function hostNames({ managers, workers, hostsBefore = 0 }: Omit<Story, 'seed' | 'steps'>): readonly string[] {
  return Array.from({ length: managers + workers }, (_, at) => `h${hostsBefore + at + 1}`)
}

/** What the users know while a story is drawn: their files, but not what the cluster made of them. */
export class Draft {
  readonly dice: Dice
  readonly hosts: readonly string[]
  /** The last file of each stack. */
  readonly stacks = new Map<string, StackFile>()
  readonly steps: Step[] = []
  readonly #features: readonly WorldFeature[]
  #number = 0
  #lastService = ''

  constructor(dice: Dice, hosts: readonly string[], features: readonly WorldFeature[]) {
    this.dice = dice
    this.hosts = hosts
    this.#features = features
  }

  /** Whether this seed's workload has the feature. */
  has(name: string): boolean {
    return this.#features.some(feature => feature.name === name)
  }

  /** A number that the story has not used yet. */
  next(): number {
    return ++this.#number
  }

  anyHost(): string {
    return this.dice.pick(this.hosts) ?? 'h1'
  }

  anyStack(): StackFile | undefined {
    return this.dice.pick([...this.stacks.values()])
  }

  /** The arguments of a command on a service of one of the files: its full name. Undefined if none is wanted. */
  forService(isWanted: (service: ServiceFile) => boolean = () => true): { readonly service: string } | undefined {
    const names = [...this.stacks.values()].flatMap(({ name, services }) =>
      services.filter(isWanted).map(service => `${name}_${service.name}`),
    )
    const service = this.pickBusy(names, name => name)
    return service === undefined ? undefined : { service }
  }

  /** Picks a service, mostly the one that was picked last: faults hide between two commands on the same service. */
  pickBusy<T>(values: readonly T[], fullNameOf: (value: T) => string): T | undefined {
    const last = values.find(value => fullNameOf(value) === this.#lastService)
    const picked = last !== undefined && this.dice.chance(0.5) ? last : this.dice.pick(values)
    if (picked !== undefined) this.#lastService = fullNameOf(picked)
    return picked
  }

  /** A new service for `stack`, to which each feature may add. */
  drawService(name: string, stack: StackFile): ServiceFile {
    const plain: ServiceFile = { name, image: `app:${this.next()}` }
    return this.#features.reduce((service, feature) => feature.decorate?.(service, stack, this) ?? service, plain)
  }
}

export function drawStory(seed: number, all: readonly WorldFeature[]): Story {
  const dice = new Dice(new SeededRandom(Math.imul(seed, STORY_SALT)))
  const drawn = all.filter(({ share, inEveryNthSeed: nth }) =>
    nth === undefined ? dice.chance(share) : seed % nth === 0,
  )
  const sole = drawn.find(({ onlyWith }) => onlyWith !== undefined)
  const features = all
    .filter(each => drawn.includes(each) || sole?.alwaysWith?.includes(each.name))
    .filter(each => each === sole || (sole?.onlyWith?.includes(each.name) ?? true))
  const hosts =
    (sole?.clusters && dice.pick(sole.clusters)) ??
    (dice.chance(features.some(({ wantsManagers }) => wantsManagers) ? 0.7 : 0.14)
      ? { managers: 3, workers: dice.between(0, 1) }
      : { managers: 1, workers: dice.between(0, 3) })
  const draft = new Draft(dice, hostNames(hosts), features)
  const [deploy, ...others] = features.flatMap(({ actions = [] }) => actions)
  assert(deploy !== undefined)
  const types = [deploy, ...others.filter(() => dice.chance(ACTION_SHARE))]
  const [count, pauseMsMax] = [dice.between(3, sole?.stepsMax ?? STEPS_MAX), dice.wide(5_000, 120_000)]
  while (draft.steps.length < count) {
    const type = (draft.steps.length === 0 ? undefined : dice.weighted(types, ({ weight }) => weight)) ?? deploy
    const args = type.draw(draft)
    const afterMs = dice.chance(0.15) ? dice.between(0, 50) : dice.wide(300, pauseMsMax)
    if (args !== undefined) draft.steps.push({ afterMs, kind: type.kind, args })
  }
  for (const type of others.filter(
    ({ isCertain, kind }) => isCertain && draft.steps.every(step => step.kind !== kind),
  )) {
    const step = { afterMs: dice.wide(300, pauseMsMax), kind: type.kind, args: type.draw(draft) }
    draft.steps.splice(dice.between(1, draft.steps.length), 0, step)
  }
  return { seed, ...hosts, steps: draft.steps, features: features.map(({ name }) => name) }
}

export function typeOf({ kind }: Step, features: readonly WorldFeature[]): ActionType {
  const type = features.flatMap(({ actions = [] }) => actions).find(each => each.kind === kind)
  assert(type !== undefined, `no feature has the action ${kind}`)
  return type
}

export function tellStory(story: Story, features: readonly WorldFeature[]): string {
  const steps = story.steps.map(
    step => `after ${(step.afterMs / 1000).toFixed(1)} s: ${typeOf(step, features).tell(step.args)}`,
  )
  return [`A cluster of ${story.managers} managers and ${story.workers} workers.`, ...steps].join('\n')
}
