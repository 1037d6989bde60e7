import type { StackChange, StackFieldChange } from '../../api/engine/stack-json.ts'
import { counted } from '../../api/swarm/trouble/new-trouble.ts'

const SIGNS: Readonly<Record<StackChange['Action'], string>> = { create: '+', update: '~', remove: '-', none: ' ' }
/** Maximum length of a value; `--format json` has all of it. */
const VALUE_LENGTH = 200
/** The fields to show for new objects; the stack file has the others. */
const FIELDS_OF_NEW = ['TaskTemplate.ContainerSpec.Image', 'Mode.Replicated.Replicas', 'EndpointSpec.Ports']

/** Changes as text: a line per object, and one per changed field; '' without changes. */
export function formatChanges(changes: readonly StackChange[], describe = apiFields): string {
  return changes.flatMap(change => linesOf(change, describe)).join('\n')
}

/** "1 to create, 2 to update, 0 to remove" */
export function countChanges(changes: readonly StackChange[]): string {
  const count = (action: StackChange['Action']): number => changes.filter(({ Action }) => Action === action).length
  return `${count('create')} to create, ${count('update')} to update, ${count('remove')} to remove`
}

function linesOf(change: StackChange, describe: typeof apiFields): readonly string[] {
  const { Kind, Name, Action, Volumes = [], Problems = [] } = change
  const tasks = tasksText(change)
  if (Action === 'none' && tasks === '' && Problems.length === 0) return []
  return [
    `${SIGNS[Action]} ${Kind} ${Name}${tasks === '' ? '' : `: ${tasks}`}`,
    ...describe(change),
    ...Volumes.map(line => `    ${line}`),
    ...Problems.map(problem => `    ! ${problem}`),
  ]
}

function apiFields({ Action, Fields }: StackChange): readonly string[] {
  const fields =
    Action === 'remove' ? [] : Action === 'create' ? Fields.filter(({ Path }) => FIELDS_OF_NEW.includes(Path)) : Fields
  return fields.flatMap(field => fieldLines(field))
}

function tasksText(change: StackChange): string {
  const { Action, Nodes = [] } = change
  const places = Nodes.map(({ Hostname, Tasks }) => `${Hostname} (${Tasks})`).join(', ')
  const begins = places === '' ? [] : [`new tasks go to ${places}`]
  const again = Action === 'none' && places !== '' ? ['runs again'] : []
  return [...again, ...endsOf(change), ...begins].join(', ')
}

/** What becomes of the tasks that end: "recreates 2 replicas", "stops 1 replica". */
function endsOf({ Action, Fields, Restarts = 0 }: StackChange): readonly string[] {
  const { Before, After } = Fields.find(({ Path }) => Path === 'Mode.Replicated.Replicas') ?? {}
  const dropped = Math.max(0, Number(Before ?? 0) - Number(After ?? 0))
  const stopped = Action === 'remove' ? Restarts : Math.min(Restarts, dropped)
  return [
    ...(Restarts > stopped ? [`recreates ${counted(Restarts - stopped, 'replica')}`] : []),
    ...(stopped > 0 ? [`stops ${counted(stopped, 'replica')}`] : []),
  ]
}

export function fieldLines({ Path, Before, After }: StackFieldChange): readonly string[] {
  if (Before === '(hidden)') return [`    ${Path}: changed (not shown)`]
  if (typeof Before === 'string' && typeof After === 'string' && `${Before}${After}`.includes('\n'))
    return [`    ${Path}:`, ...changedLines(Before.split('\n'), After.split('\n')).map(line => `      ${line}`)]
  if (Path.endsWith('.Mode') && typeof Before === 'number' && typeof After === 'number')
    return [`    ${Path}: 0${Before.toString(8)} -> 0${After.toString(8)}`]
  if (Before === undefined) return [`    ${Path}: ${valueText(After)}`]
  return [`    ${Path}: ${valueText(Before)} -> ${After === undefined ? '(none)' : valueText(After)}`]
}

/** A simple line diff: drops the common leading and trailing lines, and marks the rest with - and +. */
function changedLines(before: readonly string[], after: readonly string[]): readonly string[] {
  let head = 0
  while (head < Math.min(before.length, after.length) && before[head] === after[head]) head++
  let tail = 0
  while (tail < Math.min(before.length, after.length) - head && before.at(-1 - tail) === after.at(-1 - tail)) tail++
  return [
    ...before.slice(head, before.length - tail).map(line => `- ${line}`),
    ...after.slice(head, after.length - tail).map(line => `+ ${line}`),
  ]
}

function valueText(value: unknown): string {
  const text = typeof value === 'string' && value !== '' ? value : JSON.stringify(value)
  return text.length > VALUE_LENGTH ? `${text.slice(0, VALUE_LENGTH)}…` : text
}
