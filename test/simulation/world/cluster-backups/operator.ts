import { make } from '../../../../src/api/codec/codec.ts'
import type {
  BackupOrder,
  BackupRun,
  EnableBackupsRequest,
  RestorePlan,
} from '../../../../src/api/generated/cluster-backups.ts'
import { CLUSTER_BACKUPS_RPC } from '../../../../src/api/generated/methods.ts'
import { volumeName } from '../../../../src/api/swarm/volume/volume-labels.ts'
import { Limiter } from '../../../../src/base/async/limiter.ts'
import { poll } from '../../../../src/base/async/poll.ts'
import { messageOf, ShoalError } from '../../../../src/base/errors.ts'
import { streamOf, type RpcMethod } from '../../../../src/base/rpc.ts'
import { openRuns, RUN } from '../../../../src/features/cluster-backups/manager/records.ts'
import { testStackOf } from '../../../../src/features/cluster-backups/model.ts'
import type { Archive } from '../backups/archive.ts'
import { CLUSTER_SETTINGS, serveRepository } from '../backups/repository-calls.ts'
import { BACKUPS_RESTORE, type SimRepository } from '../backups/sim-repository.ts'
import { insist } from '../commands.ts'
import type { Container, ContainerEvent } from '../container.ts'
import type { Commit, Observer, TaskHooks } from '../feature.ts'
import type { Daemon } from '../host.ts'
import { ALERTS } from '../status/feature.ts'
import type { Story } from '../story.ts'
import { VOLUMES } from '../volumes/feature.ts'
import { RECOVERY_MS, type World } from '../world.ts'
import { Disturbances } from './disturbances.ts'
import { checkPlan, type Request } from './plan-checks.ts'
import { RestoreObserver } from './restore-observer.ts'
import { dataOf, deploy, INDEX, SAVED_STACKS, volumesOf } from './stacks.ts'
import { checkFailureShown } from './trouble-checks.ts'

export const NEVER = { schedule: '0 0 29 2 *', testSchedule: 'never' }
const WAIT_MS = 240_000
const ANSWER_MS = 60_000
const RETRY_MS = 5_000

export interface Restore extends Partial<Pick<Request, 'backupId' | 'undone'>> {
  readonly stack: string
  readonly cancelAfterMs?: number | undefined
}

/** Sets up the cluster's backups, gives the commands of `shoal backup`, and has their outcomes checked. */
export class Operator implements Observer {
  /** One restore is followed at a time. */
  readonly turns = new Limiter(1)
  readonly restores: RestoreObserver
  /** The story of the new cluster, and what the repositories held when this one was lost. */
  loss: { readonly story: Story; readonly archive: Archive } | undefined
  readonly #world: World
  readonly #isUsed: boolean
  readonly #disturbances: Disturbances

  constructor(world: World) {
    this.#world = world
    this.#isUsed = world.mentions('"kind":"backup ')
    this.restores = new RestoreObserver(world)
    this.#disturbances = new Disturbances(world)
  }

  get repository(): SimRepository {
    return this.#world.observerOf(VOLUMES).repository
  }

  async setUp(): Promise<void> {
    if (!this.#isUsed) return
    const world = this.#world
    const { dice } = world
    world.observerOf(ALERTS).noteCause()
    if (world.lost !== undefined) return
    if (dice.chance(0.25)) this.repository.unsavable.add(INDEX)
    for (const file of SAVED_STACKS) await deploy(world, file)
    await this.until(() =>
      volumesOf('').every(name => dataOf(world, name) && world.view.volumesNamed(name)[0]?.hasData),
    )
    await this.enable({
      schedule: `@every ${dice.between(30, 50)}s`,
      testSchedule: `@every ${dice.between(80, 130)}s`,
      keep: `last=${dice.between(1, 2)}`,
    })
  }

  onDaemon(daemon: Daemon): TaskHooks | undefined {
    if (!this.#isUsed) return undefined
    serveRepository(daemon, this.repository)
    return { admit: async task => this.restores.onAdmit(daemon.host, task) }
  }

  onContainer(container: Container, event: ContainerEvent): void {
    if (this.#isUsed && event === 'started') this.restores.onStarted(container)
  }

  onCommit(commit: Commit): void {
    if (!this.#isUsed) return
    const { before, view, changes } = commit
    const ids = changes.flatMap(({ kind, object }) =>
      kind === 'resource' && object.type === 'backup-run' ? object.name : [],
    )
    const runs = ids.flatMap(id => {
      const run = RUN.get(view, id)?.value
      return run === undefined ? [] : [[run, RUN.get(before, id)?.value] as const]
    })
    for (const [run, old] of runs) this.#onRun(run, old)
    this.restores.onCommit(commit, runs)
    this.#disturbances.note(before)
  }

  /** A cluster that keeps making backups and tests would never be at rest. */
  async afterSteps(): Promise<void> {
    if (this.#isUsed) await this.enable(NEVER)
  }

  pending(): string | undefined {
    const [run] = this.#isUsed ? openRuns(this.#world.view) : []
    return run && `a ${run.order?.action} has not ended`
  }

  async cleanUp(): Promise<void> {
    if (!this.#isUsed) return
    for (const { name } of SAVED_STACKS) this.restores.removed.add(name)
    await this.#world.call(CLUSTER_BACKUPS_RPC.disable, {})
  }

  leftover(): string | undefined {
    const isLeft = this.#world.view.list('volume').some(volume => testStackOf(volumeName(volume)))
    return isLeft ? 'a test has left a volume' : undefined
  }

  sequel(): Story | undefined {
    return this.loss?.story
  }

  async enable(fields: Partial<EnableBackupsRequest>): Promise<void> {
    this.#world.log(`shoal backup enable ${Object.entries(fields).flat().join(' ')}`)
    const request = make('EnableBackupsRequest', { settings: CLUSTER_SETTINGS, ...fields })
    await insist(this.#world, () => this.#ask(CLUSTER_BACKUPS_RPC.enable, request))
  }

  /** Starts a run, and waits for its end. @returns undefined if it was refused */
  async carryOut(order: Partial<BackupOrder>, cancelAfterMs?: number): Promise<BackupRun | undefined> {
    const world = this.#world
    let id = ''
    await insist(world, async () => ({ id } = await world.call(CLUSTER_BACKUPS_RPC.start, make('BackupOrder', order))))
    if (id === '') return undefined
    if (cancelAfterMs !== undefined) {
      await world.clock.sleep(cancelAfterMs)
      await insist(world, () => world.call(CLUSTER_BACKUPS_RPC.cancel, { id }))
    }
    await this.until(() => RUN.get(world.view, id)?.value.endedAtMs !== 0, Infinity)
    return RUN.get(world.view, id)?.value
  }

  /** Reads the plan, confirms it, and follows the restore. @returns undefined if there was no plan */
  async restore({ stack, backupId = '', undone, cancelAfterMs }: Restore): Promise<BackupRun | undefined> {
    const world = this.#world
    const order = { action: 'restore', stack, settings: world.lost ? CLUSTER_SETTINGS : '' } as const
    const beganMs = world.nowMs
    world.log(`shoal backup restore${stack && ` --stack ${stack}`}${backupId && ` --backup ${backupId}`}`)
    const plan = await this.#plan({ ...order, backupId }, undone).catch((error: unknown) => {
      if (!(error instanceof ShoalError) || error.kind === 'internal') throw error
      world.log(`  refused: ${messageOf(error)}`)
      world.count('refused: the plan of a restore')
      // Retention may delete a backup while the plan is made from it.
      const isDeleted = this.#namesDeleted(`${backupId} ${error.message}`)
      // The client may have asked the very manager that a fault has hit.
      const hasLostManager = error.kind === 'unavailable' && world.hosts.some(host => world.wasHit(host, beganMs))
      if (!this.#disturbances.haveHit(stack, beganMs) && !isDeleted && !hasLostManager)
        world.violate(BACKUPS_RESTORE, `a restore without faults is refused: ${error.message}`)
    })
    if (plan === undefined) return undefined
    this.restores.confirm(plan)
    const run = await this.carryOut({ ...order, backupId: plan.choice }, cancelAfterMs)
    if (run === undefined || run.isCancelled || this.#namesDeleted(run.error)) return run
    if (this.#disturbances.haveHit(stack, beganMs, plan)) return run
    if (!world.isCalm(world.nowMs - beganMs + RECOVERY_MS))
      world.count('restore: checked in spite of a fault elsewhere')
    this.restores.checkReturned(plan, run)
    return run
  }

  async until(isTrue: () => unknown, timeoutMs = WAIT_MS): Promise<boolean> {
    return (await poll(() => Boolean(isTrue()), { clock: this.#world.clock, intervalMs: 1_000, timeoutMs })) === true
  }

  async #plan(order: Partial<BackupOrder>, undone: Request['undone']): Promise<RestorePlan | undefined> {
    const { stack = '', backupId = '' } = order
    const known = this.repository.archive.snapshots
    const { plan } = await this.#ask(CLUSTER_BACKUPS_RPC.planRestore, make('BackupOrder', order))
    if (plan !== undefined) checkPlan(this.#world, { stack, backupId, known, undone }, plan)
    return plan
  }

  #namesDeleted(text: string): boolean {
    return [...this.repository.archive.deleted].some(id => text.includes(id.slice(0, 8)))
  }

  /** Calls a method that streams one answer. @throws ShoalError `unavailable` if the repository is down */
  async #ask<Req, Res>(method: RpcMethod<Req, Res>, request: Req): Promise<Res> {
    const world = this.#world
    let answer: Res | undefined
    await world
      .forAtMost(ANSWER_MS, async signal => {
        for await (const each of world.stream(method, streamOf(request), signal)) answer = each
      })
      .catch(async (error: unknown) => {
        if (!messageOf(error).includes('the repository does not answer')) throw error
        await world.clock.sleep(RETRY_MS)
      })
    if (answer === undefined) throw new ShoalError('unavailable', 'cluster-backup-failed', 'there is no answer')
    return answer
  }

  #onRun(run: BackupRun, old: BackupRun | undefined): void {
    const world = this.#world
    const { action, stack, reason } = run.order ?? {}
    for (const line of run.lines.slice(old?.lines.length ?? 0)) world.log(`  ${action}: ${line}`)
    if (run.endedAtMs === 0 || (old?.endedAtMs ?? 0) > 0) return
    const outcome = run.isCancelled ? 'is cancelled' : run.error === '' ? 'succeeds' : 'fails'
    const text = `a ${reason} ${action} of ${stack ? 'a stack' : 'the cluster'} ${outcome}`
    world.log(`  ${text}${run.error && `: ${run.error}`}`)
    world.count(`run: ${text}`)
    if (action === 'backup' && stack === '' && !run.isCancelled) void checkFailureShown(world, run)
  }
}
