/** The commands and faults of a run, as plain data that a seed decides. */
import { randomInt, type Random } from '../../../../../src/base/random.ts'
import { SeededRandom } from '../../../../../src/platform/clock/seeded-random.ts'

/** A host is named by its role, since only the running cluster knows which host has it. */
export type Role = 'leader' | 'follower' | 'worker' | 'database'

/** What a stack file says. A version is named by its behaviour and a number, such as `good-3` or `crashing-4`. */
export interface Release {
  readonly version: string
  readonly secret: string
  readonly replicas: number
  readonly onFailure: 'pause' | 'rollback'
}

/** A mistake for which the cluster must refuse a stack file. */
export type Mistake = 'second-writer' | 'taken-port'

export type Command =
  | ({ readonly kind: 'deploy' | 'rotate-secret' } & Release)
  | ({ readonly kind: 'deploy-mistake'; readonly mistake: Mistake } & Release)
  | { readonly kind: 'update'; readonly version: string }
  | { readonly kind: 'scale'; readonly replicas: number }
  | { readonly kind: 'drain'; readonly whom: Role }
  | { readonly kind: 'rollback' | 'rollback-last-good' | 'rollback-stack' | 'resume' }
  | { readonly kind: 'activate' | 'move-volume' | 'restart-database' | 'prune' | 'prune-volumes' }

export type Fault =
  | { readonly kind: 'kill-daemon' | 'reboot' | 'cut' | 'fill-disk'; readonly whom: Role; readonly forMs: number }
  | { readonly kind: 'kill-manager'; readonly whom: 'leader' | 'follower' }
  /** Upgrades the next host, in the order that the guide asks for. */
  | { readonly kind: 'upgrade' }

/**
 * Commands that follow each other without waiting for their rollouts, and at most one fault beside them. The cluster
 * settles before the next episode. A command's `afterMs` counts from the previous command.
 */
export interface Episode {
  readonly commands: readonly (Command & { readonly afterMs: number })[]
  readonly fault?: Fault & { readonly afterMs: number }
}

export interface Story {
  readonly first: Release
  readonly beforeUpgrade: readonly Episode[]
  readonly upgrade: readonly Episode[]
  readonly afterUpgrade: readonly Episode[]
  /** Returns to a good version on active nodes, whatever came before. */
  readonly ending: Episode
}

/** The number of episodes in each part. */
export type Lengths = Readonly<Record<'beforeUpgrade' | 'upgrade' | 'afterUpgrade', number>>

const FIRST: Release = { version: 'good-0', secret: 'secret-0', replicas: 3, onFailure: 'pause' }
const ROLES: readonly Role[] = ['leader', 'follower', 'worker', 'database']
const FAULTS = ['kill-daemon', 'kill-manager', 'reboot', 'cut', 'fill-disk', 'none', 'none', 'none'] as const
const COMMANDS: readonly Command['kind'][] = [
  ...(['deploy', 'deploy', 'deploy', 'update', 'update', 'rotate-secret', 'deploy-mistake', 'scale'] as const),
  ...(['rollback', 'rollback-stack', 'drain', 'drain', 'move-volume', 'restart-database', 'prune'] as const),
]

/** What may happen in a part of the story. */
interface Repertoire {
  readonly commands: readonly Command['kind'][]
  readonly behaviours: readonly string[]
  readonly outagesMs: readonly number[]
}

/** Version 0.2.0 has known faults with bad versions and pruned volumes, so it is spared these. */
const OLD: Repertoire = { commands: COMMANDS, behaviours: ['good'], outagesMs: [1_000, 5_000, 12_000] }
/** A node counts as down after 15 s, and the longest outage also outlasts the wait for a failover. */
const PRESENT: Repertoire = {
  commands: [...COMMANDS, 'rollback-last-good', 'resume', 'prune-volumes'],
  behaviours: ['good', 'good', 'crashing', 'unhealthy', 'unpullable'],
  outagesMs: [1_000, 5_000, 22_000, 55_000],
}

/** Each part has its own random numbers, so that a longer story has the episodes of a shorter one. */
export function writeStory(seed: number, lengths: Lengths): Story {
  const part = (number: number, repertoire: Repertoire, length: number, fault?: Fault): readonly Episode[] => {
    const author = new Author(new SeededRandom(seed * 3 + number), repertoire, number * 10_000)
    return Array.from({ length }, () => author.episode(fault))
  }
  const last = { ...FIRST, version: 'good-last', secret: 'secret-last' }
  return {
    first: FIRST,
    beforeUpgrade: part(0, OLD, lengths.beforeUpgrade),
    upgrade: part(1, OLD, lengths.upgrade, { kind: 'upgrade' }),
    afterUpgrade: part(2, PRESENT, lengths.afterUpgrade),
    ending: {
      commands: [
        { kind: 'activate', afterMs: 0 },
        { kind: 'deploy', ...last, afterMs: 0 },
      ],
    },
  }
}

/** Returns a function that draws each card once before it repeats any, so that short stories are varied too. */
function deckOf<T>(random: Random, cards: readonly T[]): () => T {
  const left: T[] = []
  return () => {
    if (left.length === 0) left.push(...cards)
    return left.splice(randomInt(random, left.length), 1)[0] as T
  }
}

class Author {
  readonly #random: Random
  readonly #nextCommand: () => Command['kind']
  readonly #nextFault: () => (typeof FAULTS)[number]
  readonly #nextBehaviour: () => string
  readonly #nextOutageMs: () => number
  #number: number
  #release = FIRST
  #hasDrained: boolean

  /** @param number from which versions and secrets count */
  constructor(random: Random, { commands, behaviours, outagesMs }: Repertoire, number: number) {
    this.#random = random
    this.#nextCommand = deckOf(random, commands)
    this.#nextFault = deckOf(random, FAULTS)
    this.#nextBehaviour = deckOf(random, behaviours)
    this.#nextOutageMs = deckOf(random, outagesMs)
    this.#number = number
    // An earlier part may have left a node drained.
    this.#hasDrained = number > 0
  }

  episode(fault = this.#fault()): Episode {
    const length = fault?.kind === 'upgrade' ? randomInt(this.#random, 2) : 1 + randomInt(this.#random, 4)
    const commands = Array.from({ length }, (_, at) => ({
      ...this.#command(),
      afterMs: at === 0 ? 0 : this.#pick([0, 300, 1_500, 4_000]),
    }))
    return { commands, ...(fault && { fault: { ...fault, afterMs: randomInt(this.#random, 4_000) } }) }
  }

  #fault(): Fault | undefined {
    const kind = this.#nextFault()
    if (kind === 'none') return undefined
    if (kind === 'kill-manager') return { kind, whom: this.#pick(['leader', 'leader', 'follower']) }
    return { kind, whom: this.#pick([...ROLES, 'database']), forMs: this.#nextOutageMs() }
  }

  #command(): Command {
    const kind = this.#nextCommand()
    const number = ++this.#number
    switch (kind) {
      case 'deploy': {
        const version = `${this.#nextBehaviour()}-${number}`
        const onFailure = this.#pick(['pause', 'rollback'] as const)
        this.#release = { ...this.#release, version, onFailure, replicas: this.#pick([2, 3, 4]) }
        return { kind, ...this.#release }
      }
      case 'rotate-secret':
        this.#release = { ...this.#release, secret: `secret-${number}` }
        return { kind, ...this.#release }
      case 'deploy-mistake': {
        const mistake = this.#pick(['second-writer', 'taken-port'] as const)
        return { kind, mistake, ...this.#release, version: `refused-${number}`, secret: `refused-${number}` }
      }
      case 'update':
        return { kind, version: `${this.#nextBehaviour()}-${number}` }
      case 'scale':
        return { kind, replicas: this.#pick([1, 2, 3, 5]) }
      case 'drain':
        this.#hasDrained = !this.#hasDrained
        return this.#hasDrained ? { kind, whom: this.#pick(ROLES) } : { kind: 'activate' }
      default:
        return { kind }
    }
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[randomInt(this.#random, choices.length)] as T
  }
}
