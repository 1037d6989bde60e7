import { familiarRepository, parseReference } from '../../../../src/api/engine/image-reference.ts'
import type { RegistryQuestion } from '../../../../src/api/generated/image-updates.ts'
import { ShoalError } from '../../../../src/base/errors.ts'
import { sha256Hex } from '../../../../src/system/sha256.ts'
import { behaviourOf } from '../behaviour.ts'
import type { World } from '../world.ts'
import { LATEST_RELEASE } from './policy.ts'

/** `foreign`: for another architecture only. `ancient`: built years before all others. */
export type BuildKind = 'good' | 'bad' | 'foreign' | 'ancient'

export interface Build {
  readonly name: string
  readonly tag: string
  readonly digest: string
  readonly kind: BuildKind
  readonly pushedAtMs: number
}

export const REGISTRY_OUTAGE = 'dial tcp: connection refused'

/** A registry. Each tag that a user names exists from then on, unless its image is called `missing`. */
export class Registry {
  /** Outages that are under way. */
  outages = 0
  readonly #world: World
  /** By "name:tag". */
  readonly #heads = new Map<string, Build>()
  readonly #byDigest = new Map<string, Build>()

  constructor(world: World) {
    this.#world = world
    this.push('app', String(LATEST_RELEASE), 'good')
  }

  push(name: string, tag: string, kind: BuildKind): Build {
    const hash = sha256Hex(`${name}:${tag} ${this.#byDigest.size}`)
    const digest = `sha256:${kind === 'bad' ? 'bad' : '000'}${hash.slice(3)}`
    const build = { name, tag, digest, kind, pushedAtMs: this.#world.nowMs }
    this.#heads.set(`${name}:${tag}`, build)
    this.#byDigest.set(digest, build)
    return build
  }

  /** The build that the image's tag names now. */
  headOf(image: string): Build | undefined {
    const { name, tag } = partsOf(image)
    if (behaviourOf(name).kind === 'missing') return undefined
    return this.#heads.get(`${name}:${tag}`) ?? this.push(name, tag, 'good')
  }

  buildOf(digest: string | undefined): Build | undefined {
    return this.#byDigest.get(digest ?? '')
  }

  headsOf(name: string): readonly Build[] {
    return [...this.#heads.values()].filter(build => build.name === name)
  }

  /** Answers as src/features/image-updates/node/query-registry.ts does. */
  answer({ topic, reference }: Pick<RegistryQuestion, 'topic' | 'reference'>): readonly string[] {
    if (this.outages > 0) throw new ShoalError('unavailable', 'registry-unreachable', REGISTRY_OUTAGE)
    const { name, digest } = partsOf(reference)
    if (topic === 'tags') return this.headsOf(name).map(({ tag }) => tag)
    const build = topic === 'digest' ? this.headOf(reference) : this.buildOf(digest)
    if (build === undefined) throw new ShoalError('not-found', 'no-such-image', `manifest unknown: ${reference}`)
    if (topic === 'digest') return [build.digest]
    if (topic === 'created') return [`${build.kind === 'ancient' ? 2019 : 2023}-11-01T00:00:00Z`]
    return [`${build.kind === 'foreign' ? 'arm64' : 'amd64'}=${build.digest.slice(-32)}`]
  }
}

export function partsOf(image: string): { readonly name: string; readonly tag: string; readonly digest?: string } {
  const { repository, tag = 'latest', digest } = parseReference(image)
  return { name: familiarRepository(repository), tag, digest }
}
