import type { Task } from '../../api/engine/swarm-json.ts'
import { humanDuration } from '../../base/duration.ts'
import type { CliContext } from '../cli-context.ts'
import { text, texts, toggle, type FlagValues } from '../command/flag.ts'
import { compareNatural, shortId, truncate } from './human.ts'
import { FORMAT_HELP, type Listing } from './list.ts'
import { capitalize } from './pretty/lines.ts'

const ERROR_LENGTH = 30

/** A row of `service ps`. */
export type TaskRow = Readonly<
  Record<'ID' | 'Name' | 'Image' | 'Node' | 'DesiredState' | 'CurrentState' | 'Error' | 'Ports', string>
>

/** Flags of `service ps`, `node ps` and `stack ps`. */
export const TASK_LIST_FLAGS = {
  filter: texts('Filter the list, such as desired-state=running or node=h1', { short: 'f', value: 'filter' }),
  format: text(FORMAT_HELP),
  'no-resolve': toggle('Print IDs instead of names'),
  'no-trunc': toggle('Do not truncate IDs, images and errors'),
  quiet: toggle('Only show IDs', { short: 'q' }),
}

export interface TaskListOptions {
  /** Do not truncate IDs, images and errors. */
  readonly noTrunc: boolean
  /** Show IDs instead of names. */
  readonly noResolve?: boolean
}

/** `--quiet` does not truncate IDs. */
export function taskListOptions(flags: FlagValues<typeof TASK_LIST_FLAGS>): TaskListOptions {
  return { noTrunc: flags['no-trunc'] || flags.quiet, noResolve: flags['no-resolve'] }
}

/** The rows of `service ps`, `node ps` and `stack ps`: by name, newest first, older tasks of a slot after " \_ ". */
export async function listTasks(
  context: CliContext,
  pendingTasks: readonly Task[] | Promise<readonly Task[]>,
  options: TaskListOptions,
): Promise<Listing<TaskRow>> {
  const api = context.api()
  const names = options.noResolve === true ? undefined : Promise.all([api.get('/services'), api.get('/nodes')])
  // An error about the tasks comes first.
  names?.catch(() => undefined)
  const tasks = await pendingTasks
  const [services, nodes] = (await names) ?? [[], []]
  const serviceNames = new Map(services.map(service => [service.ID, service.Spec?.Name ?? '']))
  const nodeNames = new Map(nodes.map(node => [node.ID, node.Description?.Hostname ?? node.ID ?? '']))
  const nameOf = (task: Task): string => `${serviceNames.get(task.ServiceID) ?? task.ServiceID ?? ''}.${slotOf(task)}`
  const sorted = [...tasks].sort(
    (a, b) => compareNatural(nameOf(a), nameOf(b)) || String(b.CreatedAt).localeCompare(String(a.CreatedAt)),
  )
  const rows = sorted.map(task =>
    toRow(task, {
      name: nameOf(task),
      node: nodeNames.get(task.NodeID) ?? task.NodeID ?? '',
      nowMs: context.clock.nowMs(),
      noTrunc: options.noTrunc,
    }),
  )
  const older = new Set(rows.filter((row, at) => rows[at - 1]?.Name === row.Name))
  return {
    columns: [
      ['ID', 'ID'],
      ['NAME', row => `${older.has(row) ? ' \\_ ' : ''}${row.Name}`],
      ['IMAGE', 'Image'],
      ['NODE', 'Node'],
      ['DESIRED STATE', 'DesiredState'],
      ['CURRENT STATE', 'CurrentState'],
      ['ERROR', 'Error'],
      ['PORTS', 'Ports'],
    ],
    rows,
  }
}

/** The identity of a task within its service: the slot, or the node for global services. */
export function slotOf(task: Task): string {
  return (task.Slot ?? 0) > 0 ? String(task.Slot) : (task.NodeID ?? '')
}

function toRow(
  task: Task,
  {
    name,
    node,
    nowMs,
    noTrunc,
  }: { readonly name: string; readonly node: string; readonly nowMs: number; readonly noTrunc: boolean },
): TaskRow {
  const error = task.Status?.Err ?? ''
  const ports = (task.Status?.PortStatus?.Ports ?? []).map(
    port => `*:${port.PublishedPort ?? 0}->${port.TargetPort ?? 0}/${port.Protocol ?? 'tcp'}`,
  )
  const image = task.Spec?.ContainerSpec?.Image ?? ''
  return {
    ID: noTrunc ? (task.ID ?? '') : shortId(task.ID ?? ''),
    Name: name,
    Image: noTrunc ? image : image.replace(/@sha256:.*$/, ''),
    Node: node,
    DesiredState: capitalize(task.DesiredState ?? ''),
    CurrentState:
      `${capitalize(task.Status?.State ?? '')} ` +
      `${humanDuration(nowMs - Date.parse(task.Status?.Timestamp ?? '')).toLowerCase()} ago`,
    Error: error === '' ? '' : `"${noTrunc ? error : truncate(error, ERROR_LENGTH)}"`,
    Ports: ports.join(','),
  }
}
