/** What people do to volumes. A command that names a volume permits what the manual says it does. */
import { groupOf } from '../../../../manager/store/groups/volume-group.ts'
import { STICKY_VOLUMES_RPC } from '../../../../src/api/generated/methods.ts'
import { volumeName } from '../../../../src/api/swarm/volume/volume-labels.ts'
import type { MoveAction } from '../../../../src/api/generated/volumes.ts'
import { ShoalError } from '../../../../src/base/errors.ts'
import { action, type ActionType } from '../feature.ts'
import { ALERTS } from '../status/feature.ts'
import type { Draft } from '../story.ts'
import type { World } from '../world.ts'
import { amid, drawOutage, inflict, tellOutage, untilInUse, type Outage } from './circumstances.ts'
import { dataFolder } from './memory-disk.ts'
import { SLOT } from './mounts.ts'
import type { Permit } from './permits.ts'
import type { VolumeObserver } from './volume-observer.ts'

/** A command on a node ends with that node's daemon, or after this time. */
const LOCAL_MS_MAX = 15_000
/** In place of a host's name: the first host that has the volume. */
const HOLDER = 'its node'
const SUFFIXES = ['.removed', '.epoch-1', '.copy'] as const

type Observe = (world: World) => VolumeObserver
interface Named {
  readonly name: string
}
interface Move extends Named {
  readonly from?: string
  readonly to?: string
  readonly force?: true
}
interface Use extends OnNode {
  readonly source?: string
  readonly isEmpty?: true
}
interface OnNode extends Named {
  readonly host: string
}

export function volumeCommands(observe: Observe): readonly ActionType[] {
  return [
    amid({ outageAfter: 0.4 }, move(observe, 'live', 3)),
    amid({}, move(observe, 'cancel', 0.7)),
    amid({ stopped: 0.3, outageBefore: 0.8 }, move(observe, 'from-copy', 1.5)),
    amid({ stopped: 0.4, outageBefore: 0.6 }, move(observe, 'empty', 0.4)),
    amid({ stopped: 0.7, outageAfter: 0.5 }, use(observe)),
    amid({ stopped: 0.7 }, remove(observe)),
    amid({ stopped: 0.4, outageBefore: 0.2 }, prune(observe)),
    action<{ readonly name: string; readonly outage: Outage }>({
      kind: 'outage of a volume',
      weight: 3,
      draw: draft => {
        const name = anyVolume(draft)
        return name === undefined ? undefined : { name, outage: drawOutage(draft, 30_000) }
      },
      tell: ({ name, outage }) => tellOutage(name, outage),
      run: (world, { name, outage }) => untilInUse(world, name).then(() => inflict(world, name, outage)),
    }),
  ]
}

function move(observe: Observe, kind: MoveAction, weight: number): ActionType<Move> {
  const flag = kind === 'live' ? '' : ` --${kind}`
  const losesData = kind === 'from-copy' || kind === 'empty'
  return {
    kind: `volume move${flag}`,
    weight,
    draw: draft => {
      const name = anyVolume(draft)
      if (name === undefined) return undefined
      return {
        name,
        ...(draft.dice.chance(0.2) && { from: draft.anyHost() }),
        ...(draft.dice.chance(0.2) && { to: draft.anyHost() }),
        ...(losesData && draft.dice.chance(0.7) && { force: true }),
      }
    },
    tell: ({ name, from, to, force }) =>
      [`shoal volume move ${name}${flag}`, from && `--from ${from}`, to && `--to ${to}`, force && '--force']
        .filter(Boolean)
        .join(' '),
    run: async (world, { name, from = '', to = '', force = false }) => {
      const send = () => world.call(STICKY_VOLUMES_RPC.move, { name, from, to, force, action: kind })
      if (!losesData) return void (await send())
      // The volumes of one slot continue together.
      const together = world.view.volumesNamed(name).flatMap(volume => groupOf(world.view, volume).map(volumeName))
      const { model } = observe(world)
      const lineages = new Set([name, ...together].flatMap(each => model.lineagesOf(each)))
      const allows = kind === 'empty' ? 'other' : 'older'
      await permitting(world, observe, { allows, lineages, isForced: force, doneAtMs: Infinity }, send)
    },
  }
}

function use(observe: Observe): ActionType<Use> {
  return {
    kind: 'volume use',
    weight: 1,
    draw: draft => {
      const { dice } = draft
      const args = onNode(draft)
      if (args === undefined || dice.chance(0.3)) return args
      if (dice.chance(0.2)) return { ...args, isEmpty: true }
      return { ...args, source: dice.chance(0.3) ? anyVolume(draft) : args.name + dice.pick(SUFFIXES) }
    },
    tell: ({ name, host, source, isEmpty }) =>
      `shoal volume use ${name} --node ${host}${source ? ` --source ${source}` : ''}${isEmpty ? ' --empty' : ''}`,
    run: async (world, { name, host, source = '', isEmpty = false }) => {
      const observer = observe(world)
      const node = hostOf(world, observer, { name: source || name, host })
      const chosen = isEmpty ? undefined : observer.nodeOf(node)?.disk.contentIn(dataFolder(source || name))
      const lineages = new Set([...observer.model.lineagesOf(name), ...(chosen ? [chosen.lineage] : [])])
      await permitting(world, observe, { allows: 'other', lineages, chosen, doneAtMs: Infinity }, () =>
        world.call(STICKY_VOLUMES_RPC.use, { name, node, source, isEmpty, force: false }),
      )
    },
  }
}

function remove(observe: Observe): ActionType<OnNode> {
  return {
    kind: 'volume rm',
    weight: 1,
    draw: draft => {
      const args = onNode(draft)
      return args && draft.dice.chance(0.3) ? { ...args, name: args.name + draft.dice.pick(SUFFIXES) } : args
    },
    tell: ({ name, host }) => `docker volume rm ${name}, on ${host}`,
    run: async (world, args) => {
      const observer = observe(world)
      const node = observer.nodeOf(hostOf(world, observer, args))
      const onAccepted = (): void => {
        const content = node?.disk.contentIn(dataFolder(args.name))
        world.observerOf(ALERTS).noteCause()
        if (content === undefined) return
        content.isNamed = true
        if (!content.isNewest) return
        observer.model.permits.add({ allows: 'other', lineages: new Set([content.lineage]), doneAtMs: world.nowMs })
      }
      await Promise.race([node?.engine.remove(args.name, [], onAccepted), world.clock.sleep(LOCAL_MS_MAX)])
    },
  }
}

function prune(observe: Observe): ActionType<Named> {
  return {
    kind: 'volume prune',
    weight: 2,
    draw: onNode,
    tell: () => 'docker volume prune -a, on each node',
    run: async world => {
      const running = world.hosts.filter(({ daemon, manager }) => daemon !== undefined && !manager.time.isStopped)
      const prunes = running.map(async ({ name }) => observe(world).nodeOf(name)?.engine.prune())
      await Promise.race([Promise.all(prunes), world.clock.sleep(LOCAL_MS_MAX)])
    },
  }
}

/** The permit holds from before the command, whose effect may precede its answer. Without an answer it stays. */
async function permitting(world: World, observe: Observe, permit: Permit, send: () => Promise<unknown>): Promise<void> {
  const { permits } = observe(world).model
  permits.add(permit)
  world.observerOf(ALERTS).noteCause()
  try {
    await send()
    permit.doneAtMs = world.nowMs
  } catch (error) {
    if (error instanceof ShoalError && ['failed-precondition', 'not-found', 'invalid-argument'].includes(error.kind))
      permits.revoke(permit)
    throw error
  }
}

export function anyVolume({ dice, stacks }: Draft): string | undefined {
  const services = [...stacks.values()].flatMap(stack => stack.services)
  return dice.pick(services.flatMap(({ volumes = [] }) => volumes))?.name.replace(SLOT, String(dice.between(1, 2)))
}

function onNode(draft: Draft): OnNode | undefined {
  const name = anyVolume(draft)
  return name === undefined ? undefined : { name, host: draft.dice.chance(0.6) ? HOLDER : draft.anyHost() }
}

function hostOf(world: World, observer: VolumeObserver, { name, host }: OnNode): string {
  if (host !== HOLDER) return host
  const holder = world.hosts.find(each => observer.nodeOf(each.name)?.disk.contentIn(dataFolder(name)) !== undefined)
  return holder?.name ?? 'h1'
}
