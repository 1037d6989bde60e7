/** What goes on around a command on a volume. By chance alone, most commands would be refused or meet no fault. */
import type { Volume } from '../../../../src/api/generated/objects.ts'
import { settingsOf } from '../../../../src/api/swarm/volume/volume-labels.ts'
import { ShoalError } from '../../../../src/base/errors.ts'
import { action, type ActionType } from '../feature.ts'
import { nameOf, updateService } from '../services.ts'
import type { Draft } from '../story.ts'
import type { World } from '../world.ts'
import { mountsOf } from './mounts.ts'

/** The time for tasks to stop, and for the cluster to hear of a command on a node. */
const PAUSE_MS = 8_000
const WAIT_MS = 3_000
const WAITS_MAX = 8

/** A fault of the node that has a volume. */
export interface Outage {
  readonly kind: 'power cut' | 'cut cable'
  readonly forMs: number
  /** It hits the node that receives the volume or has its copy. */
  readonly isTarget?: true
}

interface Circumstances {
  readonly name: string
  /** The services that mount the volume are scaled to 0 for the command. */
  readonly isStopped?: true
  readonly outage?: Outage
  /** From the command to the outage. Negative: the outage comes first. */
  readonly gapMs?: number
}

export interface Shares {
  readonly stopped?: number
  readonly outageBefore?: number
  readonly outageAfter?: number
}

export function drawOutage({ dice }: Draft, msMin: number): Outage {
  return { kind: dice.pick(['power cut', 'cut cable'] as const), forMs: dice.wide(msMin, 100_000) }
}

export function tellOutage(name: string, { kind, forMs, isTarget }: Outage): string {
  return `${kind} on the node that ${isTarget ? 'receives' : 'has'} ${name}, for ${(forMs / 1000).toFixed(1)} s`
}

/** Waits a while for the volume to have data, and a copy if it wants one. */
export async function untilInUse(world: World, name: string): Promise<void> {
  const isInUse = (volume: Volume): boolean =>
    volume.hasData && (volume.copies.length > 0 || settingsOf(volume).copies === 0)
  for (let count = 0; count < WAITS_MAX && !world.view.volumesNamed(name).some(isInUse); count++)
    await world.clock.sleep(WAIT_MS)
}

export async function inflict(world: World, name: string, { kind, forMs, isTarget }: Outage): Promise<void> {
  const [volume] = world.view.volumesNamed(name)
  const nodeId = isTarget ? ((volume?.move ?? volume?.copying)?.toNodeId ?? volume?.copies[0]?.nodeId) : volume?.nodeId
  // Without the only manager nothing would be decided. The general faults cover that.
  const isLastManager = world.hosts.every(({ name: each, isManager }) => isManager === (each === nodeId))
  if (nodeId === undefined || isLastManager) return
  const [host, { faults }] = [world.host(nodeId), world.sim]
  const others = world.hosts.map(each => each.name).filter(other => other !== nodeId)
  await world.during(async () => {
    world.log(`${kind} on ${nodeId}`)
    if (kind === 'power cut') await host.cutPower()
    else faults.partition([[nodeId], others])
    await world.clock.sleep(forMs)
    if (kind === 'power cut') host.start()
    else for (const other of others) faults.heal(nodeId, other)
    world.log(`${kind} on ${nodeId} is over`)
  }, world.dependentsOf(host))
}

/** The command, in a share of its steps with its services stopped, or with an outage before or after it. */
export function amid<Args extends { readonly name: string }>(shares: Shares, command: ActionType<Args>): ActionType {
  return action<Args & Circumstances>({
    ...command,
    draw: draft => {
      const { dice } = draft
      const args = command.draw(draft)
      if (args === undefined) return undefined
      if (dice.chance(shares.stopped ?? 0)) return { ...args, isStopped: true }
      if (dice.chance(shares.outageBefore ?? 0))
        return { ...args, outage: drawOutage(draft, 30_000), gapMs: -dice.between(15_000, 40_000) }
      if (!dice.chance(shares.outageAfter ?? 0)) return args
      const outage = { ...drawOutage(draft, 500), ...(dice.chance(0.5) && { isTarget: true as const }) }
      return { ...args, outage, gapMs: dice.wide(100, 15_000) }
    },
    tell: args => {
      const { name, isStopped, outage, gapMs = 0 } = args
      const text = `${command.tell(args)}${isStopped ? `, while the services with ${name} are scaled to 0` : ''}`
      const gap = `${(Math.abs(gapMs) / 1000).toFixed(1)} s ${gapMs < 0 ? 'after' : 'before'}`
      return outage === undefined ? text : `${text}, ${gap} a ${tellOutage(name, outage)}`
    },
    run: async (world, args) => {
      const { name, isStopped, outage, gapMs = 0 } = args
      const run = (): Promise<void> => command.run(world, args)
      if (isStopped || outage !== undefined) await untilInUse(world, name)
      if (isStopped) return whileStopped(world, name, run)
      if (outage === undefined) return run()
      const fault = world.clock.sleep(Math.max(gapMs, 0)).then(() => inflict(world, name, outage))
      await world.clock.sleep(Math.max(-gapMs, 0))
      await run().finally(() => fault)
    },
  })
}

async function whileStopped(world: World, name: string, run: () => Promise<void>): Promise<void> {
  const services = world.view.list('service').filter(({ spec }) => {
    const mounts = [1, 2].flatMap(slot => mountsOf({ spec: spec?.task, slot }))
    return (spec?.replicated?.replicas ?? 0) > 0 && mounts.some(mount => mount.name === name)
  })
  const scale = async (isOn: boolean): Promise<void> => {
    for (const service of services) {
      const replicas = isOn ? (service.spec?.replicated?.replicas ?? 1) : 0
      world.log(`docker service scale ${nameOf(service)}=${replicas}`)
      await updateService(world, nameOf(service), spec =>
        spec.replicated ? { ...spec, replicated: { replicas } } : spec,
      ).catch((error: unknown) => {
        if (!(error instanceof ShoalError)) throw error
      })
    }
  }
  await scale(false)
  await world.clock.sleep(PAUSE_MS)
  await run().finally(() => world.clock.sleep(PAUSE_MS).then(() => scale(true)))
}
