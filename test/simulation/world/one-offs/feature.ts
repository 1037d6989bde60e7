/** One-off tasks, whose clients stay or vanish. */
import { make } from '../../../../src/api/codec/codec.ts'
import { ONE_OFFS_RPC } from '../../../../src/api/generated/methods.ts'
import { isOneOff, ONE_OFF_LEASE_MS } from '../../../../src/api/swarm/one-off.ts'
import { isTerminal, stateOf } from '../../../../src/api/swarm/task-state.ts'
import { isExcused } from '../excuses.ts'
import { action, type Observer, type WorldFeature } from '../feature.ts'
import type { World } from '../world.ts'

const RENEW_MS = ONE_OFF_LEASE_MS / 4

interface Run {
  readonly service: string
  readonly forMs: number
  readonly tty: boolean
  /** When the client loses its connection for good. */
  readonly vanishes?: 'before the start' | 'after the start'
  /** It starts a database's server, which must not write beside that of the service. */
  readonly isServer?: 'read-only' | 'writing'
  readonly slot?: number
  readonly node?: string
}

export const ONE_OFFS: WorldFeature = {
  name: 'one-off tasks',
  share: 0.2,
  covers: ['one-off-tasks'],
  actions: [
    action<Run>({
      kind: 'service run',
      weight: 3,
      draw: draft => {
        const { dice } = draft
        const args = draft.forService()
        return (
          args && {
            ...{ ...args, forMs: dice.wide(1_000, 60_000), tty: dice.chance(0.4) },
            ...(dice.chance(0.4) && { vanishes: dice.pick(['before the start', 'after the start'] as const) }),
            ...(dice.chance(0.2) && { isServer: dice.pick(['read-only', 'writing'] as const) }),
            ...(dice.chance(0.25) && { slot: dice.between(1, 3) }),
            ...(dice.chance(0.25) && { node: draft.anyHost() }),
          }
        )
      },
      tell: ({ service, forMs, tty, vanishes, slot, node, isServer }) =>
        `shoal service run${tty ? ' -t' : ''}${slot ? ` --slot ${slot}` : ''}${node ? ` --node ${node}` : ''} ` +
        `${isServer === 'read-only' ? '--read-only-volumes ' : ''}${service} ${isServer ? 'postgres' : 'sleep'} ` +
        `${forMs / 1000}${vanishes ? `, whose client vanishes ${vanishes}` : ''}`,
      run,
    }),
  ],
  observe: observer,
}

async function run(world: World, { service, forMs, tty, vanishes, slot, node, isServer }: Run): Promise<void> {
  const command = {
    entrypoint: [isServer ? 'postgres' : 'sleep'],
    args: [String(forMs / 1000)],
    env: ['TEXT={{as typed}}'],
  }
  const request = make('CreateOneOffRequest', {
    ...command,
    service,
    tty,
    slot,
    node,
    readOnlyVolumes: isServer === 'read-only',
  })
  const { id = '' } = (await world.call(ONE_OFFS_RPC.create, request)).task ?? {}
  if (vanishes === 'before the start') return
  await world.call(ONE_OFFS_RPC.start, { id }).finally(() => endCommand(world, id, forMs))
  if (vanishes !== undefined) return
  for (const endMs = world.nowMs + 2 * forMs; world.nowMs < endMs; await world.clock.sleep(RENEW_MS)) {
    const { task } = await world.call(ONE_OFFS_RPC.renew, { id })
    if (task === undefined || isTerminal(stateOf(task))) break
  }
  await world.call(ONE_OFFS_RPC.remove, { id })
}

/** The command ends by itself, whatever its image would do as a service. */
function endCommand(world: World, id: string, forMs: number): void {
  world.clock.after(forMs, () => {
    if (world.containerOf(id) !== undefined) world.containerOf(id)?.exit(0)
    else if (world.view.get('task', id) !== undefined) endCommand(world, id, RENEW_MS)
  })
}

/** No one-off task outlasts both its command and its client. */
function observer(world: World): Observer {
  return {
    pending: () => {
      const isGone = (nodeId: string): boolean => world.hosts.some(host => host.name === nodeId && host.isGone)
      const task = world.view
        .list('task')
        .find(
          each => isOneOff(each) && !isExcused('Converges', { "A down node's task records stay": isGone(each.nodeId) }),
        )
      return (
        task && `the one-off task ${task.annotations?.name} is ${stateOf(task)}, and ${task.desiredState} is desired`
      )
    },
  }
}
