import type { Service, Task } from '../../../api/engine/swarm-json.ts'
import { humanDuration } from '../../../base/duration.ts'
import { print } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { text, texts, toggle, unsupported } from '../../command/flag.ts'
import { badUsage } from '../../command/parse.ts'
import { FORMAT_HELP, renderList } from '../../output/list.ts'
import { isLive, lastUpdatedTask } from '../../service/service-tasks.ts'
import { isStopped } from '../../service/stopped.ts'
import { stackFilter, nameInFile } from '../../stack/stack-services.ts'
import { IGNORED_OUTPUT_FLAG } from '../../up/compose-flags.ts'
import { portsOf } from '../../up/show-plan.ts'
import { FOLDER_FLAGS, openFolderStack, servicesNamed } from './folder-stack.ts'

const COLUMNS = [
  ['NAME', 'Name'],
  ['IMAGE', 'Image'],
  ['SERVICE', 'Service'],
  ['NODE', 'Node'],
  ['STATUS', 'Status'],
  ['PORTS', 'Ports'],
] as const

export const COMPOSE_PS = command({
  usage: '[OPTIONS] [SERVICE...]',
  examples: ['shoal compose ps', 'shoal compose ps --all web'],
  words: [0],
  flags: {
    ...FOLDER_FLAGS,
    all: toggle('Also list stopped replicas', { short: 'a' }),
    ...unsupported({ orphans: 'leave it out, or name the services to list' }),
    filter: texts('The same as --status, as status=STATE', { isHidden: true }),
    'no-trunc': IGNORED_OUTPUT_FLAG,
    status: texts('Only list containers in this state: created, running or exited', { value: 'state' }),
    format: text(FORMAT_HELP),
    quiet: toggle('Only show the IDs of containers', { short: 'q' }),
    services: toggle('Only show the names of services'),
  },
  run: async (baseContext, { words, flags }) => {
    const states = [...flags.status, ...flags.filter.map(filter => filter.replace(/^status=/, ''))]
    if (states.some(state => state.includes('='))) throw badUsage('--filter takes only status=STATE')
    using folder = await openFolderStack(baseContext, flags)
    const { context, stack } = folder
    const services = folder.services.length === 0 && words.length === 0 ? [] : servicesNamed(folder, words)
    const [tasks, nodes] = await Promise.all([
      context.api().get('/tasks', { filters: stackFilter(stack) }),
      // A deployer may not list nodes.
      context
        .api()
        .get('/nodes')
        .catch(() => []),
    ])
    const rowOf = (service: Service, task: Task) => ({
      ID: task.Status?.ContainerStatus?.ContainerID ?? '',
      Name: `${service.Spec?.Name}.${task.Slot || task.NodeID}`,
      Image: (task.Spec?.ContainerSpec?.Image ?? '').replace(/@.*/, ''),
      Project: stack,
      Service: nameInFile(stack, service),
      Node: nodes.find(({ ID }) => ID === task.NodeID)?.Description?.Hostname ?? task.NodeID ?? '',
      State: stateOf(task),
      Health: healthOf(task),
      ExitCode: String(task.Status?.ContainerStatus?.ExitCode ?? 0),
      Status: statusOf(task, context.clock.nowMs()),
      Ports: portsOf({ ...service.Spec, EndpointSpec: { Ports: service.Endpoint?.Ports } }),
    })
    const rows = services
      .flatMap(service =>
        currentTasks(service, tasks, flags.all || states.length > 0).map(task => rowOf(service, task)),
      )
      .filter(({ ID }) => ID !== '' || !flags.quiet)
      .filter(({ State }) => states.length === 0 || states.includes(State))
      .toSorted((a, b) => a.Name.localeCompare(b.Name, 'en', { numeric: true }))
    const names = [...new Set(rows.map(row => row.Service))]
    print(context, flags.services ? names.join('\n') : renderList({ columns: COLUMNS, rows }, flags))
  },
})

/** The tasks that run or are about to; with `withEnded` also the last one of each replica that has none. */
function currentTasks({ ID, Spec }: Service, all: readonly Task[], withEnded: boolean): readonly Task[] {
  const serviceTasks = all.filter(({ ServiceID }) => ServiceID === ID)
  // A stopped service has no tasks, so return a placeholder: Compose would list its stopped container.
  if (withEnded && serviceTasks.length === 0 && isStopped(Spec))
    return [{ Slot: 1, Spec: Spec?.TaskTemplate, DesiredState: 'shutdown', Status: { State: 'shutdown' } }]
  const slotOf = ({ Slot, NodeID }: Task): unknown => Slot || NodeID
  return [...new Set(serviceTasks.map(slotOf))].flatMap(slot => {
    const tasks = serviceTasks.filter(task => slotOf(task) === slot)
    const live = tasks.filter(isLive)
    return live.length > 0 || !withEnded ? live : (lastUpdatedTask(tasks) ?? [])
  })
}

function stateOf(task: Task): string {
  if (!isLive(task)) return 'exited'
  return task.Status?.State === 'running' ? 'running' : 'created'
}

/** Infers health from the state: a task is `running` only while healthy. Checks defined by the image are not seen. */
function healthOf({ Spec, Status }: Task): string {
  if ((Spec?.ContainerSpec?.Healthcheck?.Test?.[0] ?? 'NONE') === 'NONE') return ''
  return Status?.State === 'running' ? 'healthy' : Status?.State === 'starting' ? 'starting' : ''
}

function statusOf(task: Task, nowMs: number): string {
  const { State, Err, Timestamp = '', ContainerStatus } = task.Status ?? {}
  const since = humanDuration(nowMs - Date.parse(Timestamp))
  if (stateOf(task) === 'running') return `Up ${since}`
  if (stateOf(task) === 'exited' && ContainerStatus?.ContainerID)
    return `Exited (${ContainerStatus.ExitCode ?? 0}) ${since} ago`
  if (task.ID === undefined) return 'Stopped'
  return [State, Err].filter(Boolean).join(': ')
}
