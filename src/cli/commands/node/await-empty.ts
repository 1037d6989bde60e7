import { someNames } from '../../../api/swarm/trouble/new-trouble.ts'
import { poll } from '../../../base/async/poll.ts'
import { ShoalError } from '../../../base/errors.ts'
import { printError, type CliContext } from '../../cli-context.ts'
import { reconnecting } from '../../up/connection.ts'

const POLL_MS = 500
const ON_NODE: readonly string[] = ['assigned', 'accepted', 'preparing', 'ready', 'starting', 'running']

/** Waits until a drained node runs no service tasks. Needs no timeout: the managers give each drain a deadline. */
export async function awaitEmpty(context: CliContext, nodeId: string): Promise<void> {
  let lastPrinted = ''
  const isEmpty = async (): Promise<boolean> => {
    const { Spec, Status } = await context.api().get(`/nodes/${nodeId}`)
    const tasks = await context.api().get('/tasks', { filters: JSON.stringify({ node: [nodeId] }) })
    const left = tasks.filter(task => task.ServiceID && ON_NODE.includes(task.Status?.State ?? ''))
    if (left.length === 0 || Status?.State === 'down') return true
    if (Spec?.Availability !== 'drain')
      throw new ShoalError('cancelled', 'cancelled', `the drain was cancelled: the node is ${Spec?.Availability} again`)
    const names = left.map(({ Name = '' }) => Name.replace(/\.\w+$/, '')).sort()
    const text = `Waiting for ${someNames(names)} to leave the node`
    if (text !== lastPrinted) printError(context, (lastPrinted = text))
    return false
  }
  await reconnecting(context, async () =>
    poll(isEmpty, { clock: context.clock, signal: context.signal, intervalMs: POLL_MS }),
  )
}
