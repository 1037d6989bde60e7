/** What the operator does on the new cluster, after the loss of all hosts. */
import { BACKUPS_RESTORE } from '../backups/sim-repository.ts'
import type { Step } from '../story.ts'
import type { World } from '../world.ts'
import { beside } from './beside.ts'
import { NEVER, type Operator } from './operator.ts'
import { BOOKS, deploy, volumesOf } from './stacks.ts'
import { checkOverdueShown } from './trouble-checks.ts'

/** Longer than a backup may be late. */
const OFF_MS = 7 * 3_600_000
const QUEUED_MS = 35_000

export interface NewCluster {
  /** Before the restore, it backs up its emptiness: without services, or with a stack whose volumes are empty. */
  readonly saves?: 'nothing' | 'empty volumes'
  readonly isNamed?: true
  /** After the restore, a backup never ends. */
  readonly stalls?: true
  readonly fault?: Step
}

export async function restoreEverything(world: World, operator: Operator, args: NewCluster): Promise<void> {
  const { archive } = operator.repository
  const whole = archive.backups.filter(({ entry }) => entry.isWhole)
  const backupId = args.isNamed ? (world.dice.pick(whole)?.entry.id ?? '') : ''
  const hasBooks = archive.backups.some(({ entry }) => entry.stacks.includes(BOOKS.name))
  const stack = args.saves === 'empty volumes' && hasBooks && !args.isNamed ? BOOKS.name : ''
  if (stack !== '') await deployEmpty(world, operator)
  if (args.saves !== undefined) {
    await operator.enable(NEVER)
    await operator.carryOut({ action: 'backup' })
  }
  const run = await beside(world, args.fault, () => operator.restore({ stack, backupId }))
  if (run?.error !== '' && args.fault !== undefined && (await operator.until(() => world.hasRecovered)))
    await operator.restore({ stack, backupId })
  if (args.stalls) await stall(world, operator)
}

/** Simulated containers write to every volume that they may write to. */
async function deployEmpty(world: World, operator: Operator): Promise<void> {
  const services = BOOKS.services.map(({ name, image, volumes = [] }) => ({
    ...{ name, image },
    volumes: volumes.map(volume => ({ ...volume, readOnly: true as const })),
  }))
  await deploy(world, { ...BOOKS, services })
  if (!(await operator.until(() => volumesOf(BOOKS.name).every(name => world.view.volumesNamed(name)[0]?.hasData))))
    world.violate(BACKUPS_RESTORE, 'the new cluster does not start a stack')
}

/** The hours pass while all hosts are off, which costs the simulator nothing. */
async function stall(world: World, operator: Operator): Promise<void> {
  await operator.enable({ ...NEVER, schedule: '@every 30s' })
  operator.repository.isStalled = true
  await world.clock.sleep(QUEUED_MS)
  await world.during(async () => {
    world.log('the repository stalls, and all hosts are off for seven hours')
    await Promise.all(world.hosts.map(host => host.cutPower()))
    await world.clock.sleep(OFF_MS)
    for (const host of world.hosts) host.start()
  })
  await checkOverdueShown(world)
}
