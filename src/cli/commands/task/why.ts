import type { Task } from '../../../api/engine/swarm-json.ts'
import { ShoalError } from '../../../base/errors.ts'
import { print, type CliContext } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { text } from '../../command/flag.ts'
import { compareNatural } from '../../output/human.ts'
import { FORMAT_HELP, renderList } from '../../output/list.ts'
import { slotOf } from '../../output/task-list.ts'

/** Explains a task, by ID or by a name such as web.3. For a service, a pending task is preferred. */
export const TASK_WHY = command({
  usage: '[OPTIONS] TASK|SERVICE',
  examples: ['shoal task why shop_web', 'shoal task why shop_web.3'],
  words: [1, 1],
  flags: { format: text(FORMAT_HELP) },
  run: async (context, { words: [ref = ''], flags: { format } }) => {
    const id = (await findTask(context, ref)) ?? ref
    const placement = await context.api().get(`/shoal/tasks/${encodeURIComponent(id)}/placement`)
    if (format === undefined) print(context, `${ref} ${placement.Summary}`)
    const nodes = [...placement.Nodes].sort((a, b) => compareNatural(a.Hostname, b.Hostname))
    const rows = nodes.map(({ ID, Hostname, Fits, Lacks }) => ({
      ID,
      Node: Hostname === '' ? ID : Hostname,
      Fits: Fits ? 'yes' : 'no',
      Reasons: Lacks.map(({ Reason }) => Reason).join('; '),
    }))
    const columns = [
      ['NODE', 'Node'],
      ['FITS', 'Fits'],
      ['WHY NOT', 'Reasons'],
    ] as const
    print(context, renderList({ columns, rows }, { format }))
  },
})

/**
 * The ID of the newest task of `service` or `service.slot`, preferring pending ones; undefined if no service matches.
 */
async function findTask(context: CliContext, ref: string): Promise<string | undefined> {
  const services = await context.api().get('/services')
  const named = services
    .map(service => ({ service, name: service.Spec?.Name ?? '' }))
    .find(({ name }) => ref === name || (ref.startsWith(`${name}.`) && !ref.slice(name.length + 1).includes('.')))
  if (named === undefined) return undefined
  const tasks = await context.api().get('/tasks', { filters: JSON.stringify({ service: [named.service.ID] }) })
  const slot = ref.slice(named.name.length + 1)
  const [first] = tasks
    .filter(task => slot === '' || slotOf(task) === slot)
    .sort((a, b) => rank(a) - rank(b) || String(b.CreatedAt).localeCompare(String(a.CreatedAt)))
  if (first === undefined)
    throw new ShoalError('not-found', 'no-such-object', `service ${named.name} has no task ${slot}`.trim())
  return first.ID
}

/** Sort order: tasks that should run but do not, then running ones, then those that are no longer meant to run. */
function rank({ DesiredState, Status }: Task): number {
  if (!['running', 'ready', 'complete'].includes(DesiredState ?? '')) return 2
  return Status?.State === 'running' ? 1 : 0
}
