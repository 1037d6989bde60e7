/** The labels for image updates that stories use, read without the product's parser. Their tags are plain numbers. */
import type { StackFile } from '../stack-file.ts'
import { runsOnce } from '../stacks/edit-file.ts'
import type { Draft } from '../story.ts'

export const POLICY = 'shoal.update'
export const EVERY = 'shoal.update.every'
export const MIN_AGE = 'shoal.update.min-age'

/** The registry has this version of `app` from the start. Most files name lower ones, and pushes bring higher ones. */
export const LATEST_RELEASE = 50

type Labels = Readonly<Record<string, string>>

export interface Policy {
  readonly onlyNotifies: boolean
  /** Tags below this number are in its range. Undefined: it follows only the digest of its tag. */
  readonly below: number | undefined
  readonly minAgeMs: number
}

export function policyOf(labels: Labels = {}): Policy | undefined {
  const text = labels[POLICY] ?? 'off'
  if (text === 'off') return undefined
  const limit = /<(\d+)/.exec(text)?.[1]
  return {
    onlyNotifies: text.startsWith('notify'),
    below: text.includes('*') ? Infinity : limit === undefined ? undefined : Number(limit),
    minAgeMs: parseInt(labels[MIN_AGE] ?? '0') * 1000,
  }
}

/** The labels with another policy, or with none. */
export function withDrawnPolicy(labels: Labels = {}, draft: Draft): Labels {
  const { dice } = draft
  const others = Object.fromEntries(Object.entries(labels).filter(([key]) => ![POLICY, EVERY, MIN_AGE].includes(key)))
  if (policyOf(labels) !== undefined && dice.chance(0.7))
    return { ...others, ...(dice.chance(0.5) && { [POLICY]: 'off' }) }
  const narrow = `<${LATEST_RELEASE + dice.pick([0, 1, draft.next() + 4])}`
  return {
    ...others,
    [POLICY]: dice.pick(['*', '*', '*', '*', narrow, narrow, 'digest', 'digest', 'notify', 'notify *']),
    [EVERY]: dice.pick(['15s', '60s']),
    ...(dice.chance(0.2) && { [MIN_AGE]: '40s' }),
  }
}

/** The next version of a file, in which only the image updates of one service are turned on, off, or changed. */
export function drawOtherPolicy(draft: Draft): StackFile | undefined {
  const known = draft.anyStack()
  const servers = known?.services.filter(service => !runsOnce(service)) ?? []
  const chosen =
    draft.dice.pick(servers.filter(({ labels }) => policyOf(labels) !== undefined)) ?? draft.dice.pick(servers)
  if (known === undefined || chosen === undefined) return undefined
  const changed = { ...chosen, labels: withDrawnPolicy(chosen.labels, draft) }
  const file = { ...known, services: known.services.map(each => (each === chosen ? changed : each)) }
  draft.stacks.set(file.name, file)
  return file
}
