/** Results in words. */
import type { Result } from './compare.ts'
import { describe } from './judge.ts'
import { kindOf } from './stand-ins.ts'

const SHOWN_MAX = 12
const OUTPUT_LINES = 25

export const VERDICTS = [
  'the same',
  'the same, but a mount is read-only',
  'meets a known fault',
  'differs',
  'fails under Compose too',
] as const

export function verdictOf({ project, moments, differences, known, composeFailure }: Result): (typeof VERDICTS)[number] {
  if (differences.length > 0) return 'differs'
  if (composeFailure !== undefined) return 'fails under Compose too'
  if (known.length > 0) return 'meets a known fault'
  const hasReadOnly = Object.entries(project.model.services).some(([name, { volumes = [] }]) =>
    volumes.some(
      mount =>
        kindOf(project, mount) === 'shipped' &&
        mount.read_only !== true &&
        moments[0]?.facts[name]?.[`access to ${mount.target}`] === 'ro',
    ),
  )
  return hasReadOnly ? 'the same, but a mount is read-only' : 'the same'
}

/** The verdict, the first difference of each kind, and what `up` printed at the first of them. */
export function reportOf(result: Result): string {
  const { project, hosts, differences, known, composeFailure } = result
  const kinds = differences.map(({ subject }) => subject.replace(/ \S+$/, ''))
  const telling = differences.filter((_, at) => kinds.indexOf(kinds[at] ?? '') === at)
  const shown = telling.slice(0, SHOWN_MAX).map(each => `${each.isUpgraded ? 'upgraded, ' : ''}${describe(each)}`)
  const output = (differences[0]?.moment.output ?? composeFailure ?? '').trim().split('\n').slice(-OUTPUT_LINES)
  return [
    `${project.name} on ${hosts === 1 ? 'one host' : `${hosts} hosts`}: ${verdictOf(result)}`,
    ...known.map(fault => `  known: ${fault}`),
    ...(differences.length > 0 ? [`  life: up, ${project.steps.join(', ')}`] : []),
    ...shown.map(line => `  ${line}`),
    ...(differences.length > shown.length ? [`  and ${differences.length - shown.length} more`] : []),
    ...output.filter(line => line !== '').map(line => `  | ${line}`),
  ].join('\n')
}
