/** The cluster's backups with their schedules, tests and retention, and the restores of stacks and of everything. */
import assert from 'node:assert/strict'
import { Archive } from '../backups/archive.ts'
import { MAIN_ADDRESS } from '../backups/sim-repository.ts'
import { insist } from '../commands.ts'
import { action, type WorldFeature } from '../feature.ts'
import { Draft, hostNames, type Step, type Story } from '../story.ts'
import { inflict } from '../volumes/circumstances.ts'
import type { World } from '../world.ts'
import { beside, drawFault, tellFault } from './beside.ts'
import { restoreEverything, type NewCluster } from './new-cluster.ts'
import { Operator } from './operator.ts'
import { BACKUP_PLANTS } from './plants.ts'
import { deploy, INDEX, OWN_ADDRESS, SAVED_STACKS, volumesOf } from './stacks.ts'

/** Each takes a minute or more. */
const RESTORES_MAX = 2
/** With as many scheduled backups, retention has had something to delete. */
const BACKUPS_BEFORE_LOSS = 3
/** The time for a node to count as down. */
const DOWN_MS = 25_000

interface Command {
  readonly stack: string
  readonly cancelAfterMs?: number
  /** This key makes the world run the nodes' side of volumes. */
  readonly volumes: true
}

interface StackRestore extends Command {
  readonly isNamed?: true
  readonly isRemoved?: true
  readonly isUndone?: true
  readonly fault?: Step
}

const CREATE = action<Command & { readonly verb: 'backup' | 'test' }>({
  kind: 'backup create or test',
  weight: 4,
  draw: draft => ({ ...drawCommand(draft, 0.3), verb: draft.dice.chance(0.85) ? 'backup' : 'test' }),
  tell: args => `shoal backup ${args.verb === 'test' ? 'test' : 'create'} ${args.stack}${tellCancel(args)}`,
  run: async (world, { verb, stack, cancelAfterMs }) =>
    void (await operatorOf(world).carryOut({ action: verb, stack }, cancelAfterMs)),
})

const RESTORE = action<StackRestore>({
  kind: 'backup restore --stack',
  weight: 3,
  isCertain: true,
  draw: draft => {
    const { dice, steps } = draft
    if (steps.filter(({ kind }) => kind === RESTORE.kind).length >= RESTORES_MAX) return undefined
    return {
      ...drawCommand(draft, 0.12),
      ...(dice.chance(0.5) && { isNamed: true }),
      ...(dice.chance(0.25) ? { isRemoved: true } : dice.chance(0.45) && { isUndone: true }),
      ...(dice.chance(0.6) && { fault: drawFault(draft) }),
    }
  },
  tell: args =>
    `${args.isRemoved ? `shoal stack rm ${args.stack}, then ` : ''}shoal backup restore --stack ${args.stack}` +
    `${args.isNamed ? ' --backup ID' : ''}${tellCancel(args)}${args.isUndone ? ', and undo it' : ''}` +
    tellFault(args.fault),
  run: (world, args) => operatorOf(world).turns.run(() => restoreStack(world, args)),
})

const OUTAGE = action<{
  readonly what: string
  readonly forMs: number
  readonly isNodeOff?: true
  readonly volumes: true
}>({
  kind: 'backup outage',
  weight: 3,
  draw: ({ dice }) => ({
    what: dice.pick([MAIN_ADDRESS, MAIN_ADDRESS, OWN_ADDRESS, INDEX]),
    forMs: dice.between(40_000, 100_000),
    ...(dice.chance(0.6) && { isNodeOff: true }),
    volumes: true,
  }),
  tell: ({ what, forMs, isNodeOff }) =>
    `${what === INDEX ? `the hook of ${what}` : `the repository ${what}`} fails for ${(forMs / 1000).toFixed(1)} s` +
    (isNodeOff ? ', while a node with a volume is off; shoal backup create' : ''),
  run: async (world, { what, forMs, isNodeOff }) => {
    const operator = operatorOf(world)
    const { repository } = operator
    const isOffLeader = (name: string): boolean => world.view.volumesNamed(name)[0]?.nodeId !== world.leader?.name
    const down = isNodeOff && volumesOf('').find(isOffLeader)
    const fail = async (): Promise<void> => {
      if (what !== INDEX) return repository.failFor(forMs, what)
      if (repository.unsavable.has(what)) return
      repository.unsavable.add(what)
      await world.clock.sleep(forMs).then(() => repository.unsavable.delete(what))
    }
    await Promise.all([
      world.during(fail, []),
      down && inflict(world, down, { kind: 'power cut', forMs }),
      down && world.clock.sleep(DOWN_MS).then(() => operator.carryOut({ action: 'backup' })),
    ])
  },
})

/** Only the story of a new cluster has it. */
const RESTORE_ALL = action<NewCluster & { readonly volumes: true }>({
  kind: 'backup restore',
  weight: 0,
  draw: draft => ({
    ...(draft.dice.chance(0.4) && { saves: draft.dice.pick(['nothing', 'empty volumes'] as const) }),
    ...(draft.dice.chance(0.25) && { isNamed: true }),
    ...(draft.dice.chance(0.1) && { stalls: true }),
    ...(draft.dice.chance(0.5) && { fault: drawFault(draft) }),
    volumes: true,
  }),
  tell: ({ saves, isNamed, stalls, fault }) =>
    `${saves ? `a backup of ${saves}, then ` : ''}shoal backup restore FILE${isNamed ? ' --backup ID' : ''}` +
    `${tellFault(fault)}${stalls ? '; then the repository stalls' : ''}`,
  run: (world, args) => {
    const operator = operatorOf(world)
    const { loss } = operatorOf(world.lost ?? world)
    assert(loss !== undefined)
    operator.repository.archive.add(loss.archive)
    return restoreEverything(world, operator, args)
  },
})

/** The story forks here. It goes on without the loss, and afterwards a new cluster finds the repositories of now. */
const LOSS = action<{ readonly sequel: Omit<Story, 'seed'> }>({
  kind: 'backup after a total loss',
  weight: 0,
  isCertain: true,
  draw: ({ dice, hosts }) => {
    const size = dice.chance(0.15) ? { managers: 3, workers: 0 } : { managers: 1, workers: dice.between(0, 1) }
    const cluster = { ...size, hostsBefore: hosts.length }
    const args = RESTORE_ALL.draw(new Draft(dice, hostNames(cluster), []))
    return { sequel: { ...cluster, steps: [{ afterMs: 0, kind: RESTORE_ALL.kind, args }] } }
  },
  tell: ({ sequel: { managers, workers, steps } }) =>
    `in a fork of the story, all hosts are lost. On ${managers} new managers and ${workers} workers: ` +
    steps.map(({ args }) => RESTORE_ALL.tell(args)).join(),
  run: async (world, { sequel }) => {
    const operator = operatorOf(world)
    const { archive } = operator.repository
    const whole = (): number => archive.allBackups.filter(({ entry }) => entry.isWhole).length
    await operator.until(() => whole() >= BACKUPS_BEFORE_LOSS)
    await world.clock.sleep(world.dice.between(0, 20_000))
    world.log('the fork: all hosts are lost')
    if (whole() > 0)
      operator.loss = { story: { ...sequel, seed: world.story.seed + 1 }, archive: new Archive().add(archive) }
  },
})

export const CLUSTER_BACKUPS: WorldFeature<Operator> = {
  name: 'cluster-backups',
  covers: ['cluster-backups'],
  share: 0,
  inEveryNthSeed: 4,
  onlyWith: ['stacks', 'updates', 'secrets', 'networks', 'nodes', 'faults', 'restarts', 'recovery', 'alerts'],
  alwaysWith: ['nodes', 'faults'],
  stepsMax: 10,
  clusters: [
    { managers: 1, workers: 1 },
    { managers: 1, workers: 1 },
    { managers: 1, workers: 1 },
    { managers: 1, workers: 2 },
    { managers: 3, workers: 0 },
  ],
  actions: [CREATE, RESTORE, OUTAGE, LOSS, RESTORE_ALL],
  observe: world => new Operator(world),
  plants: BACKUP_PLANTS,
}

function operatorOf(world: World): Operator {
  return world.observerOf(CLUSTER_BACKUPS)
}

function drawCommand({ dice }: Draft, cancelShare: number): Command {
  const { name } = dice.chance(0.6) ? SAVED_STACKS[0] : SAVED_STACKS[1]
  return { stack: name, ...(dice.chance(cancelShare) && { cancelAfterMs: dice.between(0, 20_000) }), volumes: true }
}

function tellCancel({ cancelAfterMs }: Command): string {
  return cancelAfterMs === undefined ? '' : `, cancelled after ${(cancelAfterMs / 1000).toFixed(1)} s`
}

async function restoreStack(world: World, args: StackRestore): Promise<void> {
  const { stack, isNamed, isRemoved, isUndone, cancelAfterMs, fault } = args
  const operator = operatorOf(world)
  const { restores, repository } = operator
  const listed = () =>
    repository.archive.backups.filter(({ entry }) => entry.stacks.includes(stack) && entry.reason !== 'restore')
  if (!(await operator.until(() => listed().length > 0))) return
  if (isRemoved) {
    restores.removed.add(stack)
    await insist(world, () => world.control().removeStack(stack))
  }
  await beside(world, fault, async () => {
    const backupId = isNamed ? (world.dice.pick(listed())?.entry.id ?? '') : ''
    const run = await operator.restore({ stack, backupId, cancelAfterMs })
    if (isUndone && run?.error === '' && run.savedId !== '')
      await operator.restore({ stack, backupId: run.savedId, undone: restores.replacedIn(stack) })
  })
  const file = SAVED_STACKS.find(({ name }) => name === stack)
  if (file && world.view.get('stack', stack) === undefined) await insist(world, () => deploy(world, file))
  restores.removed.delete(stack)
}
