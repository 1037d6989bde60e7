/** Finds where a life under Shoal differs from the one under Compose, or is worse than under the last release. */
import { expectedOf, isMet } from './differences.ts'
import type { Facts } from './observe.ts'
import type { Project, Step } from './project.ts'

export interface Moment {
  /** The life so far; empty at the first `up`. */
  readonly steps: readonly Step[]
  readonly phase: 'disturbed' | 'settled'
  readonly facts: Facts
  /** What `up` printed last. */
  readonly output: string
}

export interface Difference {
  readonly moment: Moment
  readonly name: string
  readonly subject: string
  readonly actual: string | undefined
  readonly expected: string | undefined
  /** Who says what is expected. */
  readonly against: 'Compose' | 'the table of differences' | 'the last release'
}

export const keyOf = ({ name, subject }: Pick<Difference, 'name' | 'subject'>): string => `${name}: ${subject}`

/** @param before Shoal's facts at its previous settled moment */
export function differencesAt(
  project: Project,
  hosts: number,
  moment: Moment,
  underCompose: Facts,
  before: Facts,
): readonly Difference[] {
  const { steps, phase, facts, output } = moment
  return pairsOf(facts, underCompose).flatMap(({ name, subject }) => {
    const actual = facts[name]?.[subject]
    const theirs = underCompose[name]?.[subject]
    const service = project.model.services[name] ?? {}
    const given = {
      project,
      hosts,
      steps,
      phase,
      name,
      service,
      subject,
      underCompose: theirs,
      before: before[name] ?? {},
      output,
    }
    const expected = expectedOf(given)
    if (isMet(expected, actual)) return []
    const against = expected === theirs ? 'Compose' : 'the table of differences'
    return { moment, name, subject, actual, expected: typeof expected === 'function' ? 'another' : expected, against }
  })
}

/** A permitted difference that the last release did not need is a step back, and so is a lesser spread. */
export function stepsBack(ours: Moment, released: Moment, underCompose: Moment): readonly Difference[] {
  if (ours.phase === 'disturbed') return []
  const spread = ours.steps.length > 0 ? [] : Object.keys(ours.facts).map(name => ({ name, subject: '@nodes' }))
  return [...pairsOf(ours.facts, released.facts), ...spread].flatMap(({ name, subject }) => {
    const [actual, expected, theirs] = [ours, released, underCompose].map(({ facts }) => facts[name]?.[subject])
    // Which node a service with `host-gateway` gets is chance.
    if (expected === 'server') return []
    const isWorse = subject === '@nodes' ? Number(actual) < Number(expected) : expected === theirs && actual !== theirs
    return isWorse ? { moment: ours, name, subject, actual, expected, against: 'the last release' } : []
  })
}

function pairsOf(one: Facts, other: Facts): readonly { readonly name: string; readonly subject: string }[] {
  return Object.keys({ ...one, ...other }).flatMap(name =>
    Object.keys({ ...one[name], ...other[name] })
      .filter(subject => !subject.startsWith('@'))
      .map(subject => ({ name, subject })),
  )
}

export function describe({ moment, name, subject, actual, expected, against }: Difference): string {
  const step = `${moment.steps.at(-1) ?? 'the first up'}${moment.phase === 'disturbed' ? ', before any repair' : ''}`
  const quote = (value: string | undefined): string => (value === undefined ? 'nothing' : JSON.stringify(value))
  const fact = name === '' ? subject : `${name}, ${subject}`
  return `after ${step}: ${fact} is ${quote(actual)}; by ${against} it is ${quote(expected)}`
}
