import type { SwarmSpec } from '../../api/engine/engine-json.ts'
import type { Swarm } from '../../api/engine/swarm-json.ts'
import { ShoalError } from '../../base/errors.ts'
import type { Query } from '../../client/api-client.ts'
import { print, type CliContext } from '../cli-context.ts'

export type Role = 'worker' | 'manager'

export async function readSwarm(context: CliContext): Promise<Swarm> {
  return context.api().get('/swarm')
}

/** The ID of the daemon's own node, and whether it is a manager. */
export async function readSelf(context: CliContext): Promise<{ readonly nodeId: string; readonly isManager: boolean }> {
  const { Swarm: swarm } = await context.api().get('/info')
  return { nodeId: swarm?.NodeID ?? '', isManager: swarm?.ControlAvailable === true }
}

/** Updates the swarm; fails if its settings were changed since `swarm` was read. */
export async function updateSwarm(
  context: CliContext,
  { Version }: Pick<Swarm, 'Version'>,
  spec: SwarmSpec,
  query: Query = {},
): Promise<void> {
  await context.api().post('/swarm/update', spec, { version: Version?.Index ?? 0, ...query })
}

export async function joinCommand(context: CliContext, role: Role, nodeId: string): Promise<string> {
  const [{ JoinTokens }, node] = await Promise.all([
    readSwarm(context),
    context.api().get(`/nodes/${encodeURIComponent(nodeId)}`),
  ])
  const token = (role === 'worker' ? JoinTokens?.Worker : JoinTokens?.Manager) ?? ''
  return `docker swarm join --token ${token} ${node.ManagerStatus?.Addr ?? ''}`
}

/** @throws ShoalError `no-unlock-key` */
export async function printUnlockKey(context: CliContext, isQuiet: boolean): Promise<void> {
  const { UnlockKey = '' } = await context.api().get('/swarm/unlockkey')
  if (UnlockKey === '') throw new ShoalError('failed-precondition', 'no-unlock-key', 'no unlock key is set')
  print(
    context,
    isQuiet
      ? UnlockKey
      : 'To unlock a swarm manager after it restarts, run the `shoal swarm unlock`\ncommand and provide the ' +
          `following key:\n\n    ${UnlockKey}\n\nRemember to store this key in a password manager, since without it ` +
          'you\nwill not be able to restart the manager.',
  )
}
