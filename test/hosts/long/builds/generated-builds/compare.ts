/** Runs a sequence on dockerd and on Shoal, then on Shoal without the cache, and says where the results differ. */
import { randomBytes } from 'node:crypto'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { packBaseImages } from './base-images.ts'
import { SALT, type Build, type Sequence } from './build.ts'
import { ACCEPTED, isBeyondDockerd, type Difference } from './differences.ts'
import type { Engine, Result } from './engine.ts'
import type { Facts } from './read-image.ts'
import { writeBuild } from './write-build.ts'

export interface Bench {
  readonly dockerd: Engine
  readonly shoal: Engine
  readonly baseLayer: Buffer
}

/** What Shoal's build with the cache is compared with. */
export type Oracle = 'dockerd' | 'no cache'

export interface Mismatch {
  /** The index of the build. */
  readonly at: number
  readonly oracle: Oracle
  readonly differences: readonly Difference[]
}

export interface Verdict {
  readonly mismatches: readonly Mismatch[]
  /** What happened, a word for each time, for statistics. */
  readonly events: readonly string[]
}

const NONCE = /nonce-(r\d+)-[0-9a-f-]{36}/g
/** The edits after so many failed builds would hardly compare anything. */
const FAILURES_IN_A_ROW_MAX = 2

/** Numbers the values of each nonce, so that an image with two values of one differs from an image with one. */
function withoutChance(facts: Facts, salt: string): Facts {
  const values = new Map<string, string[]>()
  const numbered = (nonce: string, name: string): string => {
    const known = [...new Set([...(values.get(name) ?? []), nonce])]
    values.set(name, known)
    return `nonce-${name}#${known.indexOf(nonce) + 1}`
  }
  const plain = (text: string): string => text.replaceAll(salt, SALT).replace(NONCE, numbered)
  return new Map([...facts].map(([subject, text]) => [plain(subject), plain(text)]))
}

function differencesOf(expected: Result, actual: Result, salt: string): Difference[] {
  if (expected.facts.get('outcome') !== actual.facts.get('outcome'))
    return [{ subject: 'outcome', expected: expected.error || 'success', actual: actual.error || 'success' }]
  const [theirs, ours] = [withoutChance(expected.facts, salt), withoutChance(actual.facts, salt)]
  return [...new Set([...theirs.keys(), ...ours.keys()])]
    .map(subject => ({ subject, expected: theirs.get(subject), actual: ours.get(subject) }))
    .filter(difference => difference.expected !== difference.actual)
}

function noncesOf({ facts }: Result): string[] {
  return [...facts.values()].flatMap(text => text.match(NONCE) ?? [])
}

function withoutCache({ flags }: Build): string[] {
  return [...flags.filter(flag => !flag.startsWith('--no-cache')), '--no-cache']
}

class Trial {
  readonly mismatches: Mismatch[] = []
  readonly events: string[] = []
  readonly salt = randomBytes(6).toString('hex')
  readonly folder = mkdtempSync(join(tmpdir(), 'generated-builds-'))
  readonly #bench: Bench
  /** What each build gave with the cache. */
  readonly #results: { readonly build: Build; readonly shoal: Result; readonly dockerd?: Result }[] = []

  constructor(bench: Bench) {
    this.#bench = bench
  }

  async buildWithCache(sequence: Sequence, asksDockerd: boolean): Promise<void> {
    const folder = join(this.folder, 'edited')
    let failures = 0
    for (const [at, build] of sequence.entries()) {
      await writeBuild(folder, build, this.salt, at)
      const [shoal, dockerd] = await Promise.all([
        this.#bench.shoal.build(folder, build.flags, this.salt),
        asksDockerd && !isBeyondDockerd(build) ? this.#bench.dockerd.build(folder, build.flags, this.salt) : undefined,
      ])
      this.#results.push({ build, shoal, ...(dockerd === undefined ? {} : { dockerd }) })
      failures = (dockerd ?? shoal).error === '' ? 0 : failures + 1
      if (failures === FAILURES_IN_A_ROW_MAX) return
    }
  }

  /** Only after all builds with the cache, whose records these builds replace. */
  async compareWithoutCache(): Promise<void> {
    for (const [at, { build, shoal }] of this.#results.entries()) {
      // These had no cache in the first place.
      if (at === 0 || build.flags.includes('--no-cache')) continue
      const fresh = await this.#buildAfresh(this.#bench.shoal, build, at)
      this.events.push('compared without the cache')
      this.#note(at, 'no cache', differencesOf(fresh, shoal, this.salt))
    }
  }

  async compareWithDockerd(): Promise<void> {
    for (const [at, { build, shoal, dockerd }] of this.#results.entries()) {
      if (dockerd === undefined) continue
      this.events.push(
        'compared with dockerd',
        dockerd.error === ''
          ? 'succeeded on dockerd'
          : `error: ${dockerd.error.replace(/ ref \S+|\/\S+\/merged/g, '')}`,
      )
      let differences = this.#unexplained(at, differencesOf(dockerd, shoal, this.salt))
      // BuildKit's cache does not notice everything, such as a new hard link. Then its build without the cache counts.
      if (differences.length > 0 && at > 0) {
        const fresh = await this.#buildAfresh(this.#bench.dockerd, build, at)
        differences = this.#unexplained(at, differencesOf(fresh, shoal, this.salt))
        if (differences.length === 0) this.events.push('equal only to dockerd without its cache')
      }
      this.#note(at, 'dockerd', [...differences, ...this.#unexplained(at, this.#wrongHits(at))])
    }
  }

  /** Steps that dockerd ran for this build, while Shoal took their result from an earlier one. */
  #wrongHits(at: number): Difference[] {
    const isOld = (engine: 'shoal' | 'dockerd'): Map<string, boolean> => {
      const nonces = this.#results.map(({ [engine]: result }) => (result === undefined ? [] : noncesOf(result)))
      const earlier = new Set(nonces.slice(0, at).flat())
      return new Map(nonces[at]?.map(nonce => [nonce.split('-')[1] ?? '', earlier.has(nonce)]))
    }
    const theirs = isOld('dockerd')
    return [...isOld('shoal')]
      .filter(([name, old]) => old && theirs.get(name) === false)
      .map(([name]) => ({ subject: `step of nonce-${name}`, expected: 'ran', actual: 'cached' }))
  }

  /** In a folder of its own, so that no earlier transfer of the context counts either. */
  async #buildAfresh(engine: Engine, build: Build, at: number): Promise<Result> {
    const folder = join(this.folder, `fresh-${at}`)
    await writeBuild(folder, build, this.salt, at)
    return engine.build(folder, withoutCache(build), this.salt)
  }

  #unexplained(at: number, differences: readonly Difference[]): Difference[] {
    const earlier = this.#results.slice(0, at + 1).map(({ build }) => build)
    const build = earlier.pop() as Build
    const judged = differences.map(difference => ({
      difference,
      row: ACCEPTED.find(each => each.applies(difference, build, earlier))?.row,
    }))
    this.events.push(...new Set(judged.flatMap(({ row }) => (row === undefined ? [] : [`accepted: ${row}`]))))
    return judged.filter(({ row }) => row === undefined).map(({ difference }) => difference)
  }

  #note(at: number, oracle: Oracle, differences: readonly Difference[]): void {
    if (differences.length > 0) this.mismatches.push({ at, oracle, differences })
  }
}

export async function compare(bench: Bench, sequence: Sequence, oracles: readonly Oracle[]): Promise<Verdict> {
  const trial = new Trial(bench)
  const engines = oracles.includes('dockerd') ? [bench.shoal, bench.dockerd] : [bench.shoal]
  try {
    const images = await packBaseImages(bench.baseLayer, trial.salt)
    await Promise.all(engines.map(async engine => engine.load(images)))
    await trial.buildWithCache(sequence, oracles.includes('dockerd'))
    if (oracles.includes('no cache')) await trial.compareWithoutCache()
    await trial.compareWithDockerd()
    return trial
  } finally {
    rmSync(trial.folder, { recursive: true, force: true })
    await Promise.all(engines.map(async engine => engine.removeBaseImages(trial.salt)))
  }
}
