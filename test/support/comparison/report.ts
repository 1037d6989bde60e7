/** Results in words. */
import type { Result } from './compare.ts'
import { describe } from './judge.ts'
import { kindOf } from './stand-ins.ts'

const SHOWN_MAX = 12
const OUTPUT_LINES = 25

export const VERDICTS = [
  'the same',
  'the same, but a mount is read-only',
  'differs',
  'fails under Compose too',
] as const

export function verdictOf(result: Result): (typeof VERDICTS)[number] {
  if (result.differences.length > 0) return 'differs'
  if (result.composeFailure !== undefined) return 'fails under Compose too'
  return readOnlyMounts(result).length > 0 ? 'the same, but a mount is read-only' : 'the same'
}

function readOnlyMounts({ project, moments }: Result): readonly string[] {
  return Object.entries(project.model.services).flatMap(([name, { volumes = [] }]) =>
    volumes
      .filter(mount => kindOf(project, mount) === 'shipped' && mount.read_only !== true)
      .filter(({ target }) => moments[0]?.facts[name]?.[`access to ${target}`] === 'ro')
      .map(({ target }) => `${target} in ${name}`),
  )
}

/** The verdict, the first difference of each kind, and what `up` printed at the first of them. */
export function reportOf(result: Result): string {
  const { project, hosts, differences, composeFailure } = result
  const kinds = differences.map(({ subject }) => subject.replace(/ \S+$/, ''))
  const telling = differences.filter((_, at) => kinds.indexOf(kinds[at] ?? '') === at)
  const shown = telling.slice(0, SHOWN_MAX).map(each => `${each.isUpgraded ? 'upgraded, ' : ''}${describe(each)}`)
  const output = (differences[0]?.moment.output ?? composeFailure ?? '').trim().split('\n').slice(-OUTPUT_LINES)
  return [
    `${project.name} on ${hosts === 1 ? 'one host' : `${hosts} hosts`}: ${verdictOf(result)}`,
    ...readOnlyMounts(result).map(mount => `  read-only: ${mount}`),
    ...(differences.length > 0 ? [`  life: up, ${project.steps.join(', ')}`] : []),
    ...shown.map(line => `  ${line}`),
    ...(differences.length > shown.length ? [`  and ${differences.length - shown.length} more`] : []),
    ...output.filter(line => line !== '').map(line => `  | ${line}`),
  ].join('\n')
}
