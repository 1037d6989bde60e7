import type { BackupRun, PlannedVolume, RestorePlan } from '../../../../src/api/generated/cluster-backups.ts'
import type { Task } from '../../../../src/api/generated/objects.ts'
import { stackOf } from '../../../../src/api/swarm/stack.ts'
import { volumeName } from '../../../../src/api/swarm/volume/volume-labels.ts'
import { testStackOf } from '../../../../src/features/cluster-backups/model.ts'
import { BACKUPS_RESTORE } from '../backups/sim-repository.ts'
import type { Container } from '../container.ts'
import type { Commit } from '../feature.ts'
import type { Host } from '../host.ts'
import { nameOf } from '../services.ts'
import type { Content, Lineage } from '../volumes/content.ts'
import { VOLUMES } from '../volumes/feature.ts'
import { mountsOf } from '../volumes/mounts.ts'
import type { World } from '../world.ts'
import { plannedData, type Replaced } from './plan-checks.ts'
import { dataOf, isSameData, titleOf, volumesOf } from './stacks.ts'

const WATCHED = volumesOf('')

/** A row of a plan that the user has confirmed. */
interface Confirmed {
  readonly row: PlannedVolume
  readonly planned: Content | undefined
}

interface Watched {
  /** The data that its last container had. */
  lineage?: Lineage | undefined
  /** What restores have installed since that container started. */
  installed: readonly (Content | undefined)[]
  /** What the first container has found since the last restore. */
  first?: { readonly found: Content | undefined } | undefined
  replaced?: Replaced
}

/** Checks the data that services find, before and after restores, and that tests leave it alone. */
export class RestoreObserver {
  /** The stacks that the user is removing. */
  readonly removed = new Set<string>()
  readonly #world: World
  /** By the choice of their plan. */
  readonly #plans = new Map<string, readonly Confirmed[]>()
  readonly #volumes = new Map<string, Watched>(WATCHED.map(name => [name, { installed: [] }]))

  constructor(world: World) {
    this.#world = world
  }

  confirm({ choice, volumes }: RestorePlan): void {
    const { model } = this.#world.observerOf(VOLUMES)
    const rows = volumes.map(row => ({ row, planned: plannedData(this.#world, row) }))
    this.#plans.set(choice, rows)
    for (const { row, planned: chosen } of rows.filter(each => each.row.data?.place === 'aside'))
      model.permits.add({ allows: 'other', lineages: new Set(model.lineagesOf(row.name)), chosen, doneAtMs: Infinity })
  }

  /** By volume: the last write that the stack's latest restore has replaced. */
  replacedIn(stack: string): ReadonlyMap<string, Replaced> {
    return new Map(
      volumesOf(stack).flatMap(name => {
        const { replaced } = this.#volumes.get(name) ?? {}
        return replaced === undefined ? [] : [[name, { ...replaced, content: replaced.content?.copy() }]]
      }),
    )
  }

  /** @param runs those that the commit has changed, each with its former state */
  onCommit({ changes }: Commit, runs: readonly (readonly [BackupRun, BackupRun | undefined])[]): void {
    const switched = new Set<string>()
    for (const [run, old] of runs) {
      const rows = this.#plans.get(run.order?.backupId ?? '') ?? []
      for (const stack of run.restored.slice(old?.restored.length ?? 0)) switched.add(stack)
      for (const confirmed of rows) {
        const { stack } = confirmed.row
        if (run.restored.includes(stack) && old?.restored.includes(stack) !== true) this.#onSwitch(confirmed)
        const line = `Restored ${stack}`
        if (run.lines.includes(line) && old?.lines.includes(line) !== true) this.#checkHolds(confirmed, '"Restored"')
      }
    }
    for (const change of changes) {
      if (
        change.kind === 'volume' &&
        change.object.move?.restore?.isTest &&
        WATCHED.includes(volumeName(change.object))
      )
        this.#violate(`a test downloads into ${volumeName(change.object)}`)
      if (change.kind !== 'service' || change.action === 'create') continue
      const stack = stackOf(change.object.spec?.annotations) ?? ''
      const isChanged = change.action === 'remove' || change.object.specVersion !== change.old?.specVersion
      if (isChanged && volumesOf(stack).length > 0 && !switched.has(stack) && !this.removed.has(stack))
        this.#violate(`${nameOf(change.object)} is changed, although nobody has asked for that`)
    }
  }

  /** A container is about to start. */
  onAdmit(host: Host, task: Task): void {
    for (const { name } of mountsOf(task)) {
      const volume = this.#volumes.get(name)
      if (volume === undefined) continue
      if (testStackOf(task.serviceAnnotations?.name ?? '') !== undefined) this.#violate(`a test mounts ${name}`)
      const found = dataOf(this.#world, name, host.name)
      const isLatest = found?.lineage === volume.lineage && found?.isNewest !== false
      if (!isLatest && !volume.installed.some(each => isSameData(each, found)))
        this.#violate(`${host.name} starts a task with ${titleOf(found)} in ${name}, which no plan has named`)
      // A task of a replaced service may start on a node that has not heard of the restore.
      if (this.#world.view.get('service', task.serviceId) === undefined) continue
      volume.first ??= { found: found?.copy() }
      volume.installed = []
    }
  }

  onStarted({ task, host }: Container): void {
    for (const { name } of mountsOf(task)) {
      const volume = this.#volumes.get(name)
      if (volume !== undefined) volume.lineage = dataOf(this.#world, name, host.name)?.lineage
    }
  }

  /** Checks that all volumes have come back for which the plan had data. */
  checkReturned({ choice }: RestorePlan, { error, restored }: BackupRun): void {
    for (const confirmed of (this.#plans.get(choice) ?? []).filter(({ row }) => row.step === 'restore')) {
      const { name, stack } = confirmed.row
      if (restored.includes(stack)) this.#checkHolds(confirmed, 'a restore without faults')
      else this.#violate(`${name} was saved, and a restore without faults does not bring it back: ${error}`)
    }
  }

  /** Its services may have written since, so the data counts that the first of them has found. */
  #checkHolds({ row: { name, step, isLost }, planned }: Confirmed, after: string): void {
    const { first = { found: dataOf(this.#world, name) } } = this.#volumes.get(name) ?? {}
    this.#world.count(`restore: a volume is checked after ${after}`)
    if (step === 'wait' || isLost) this.#violate(`after ${after}, ${name} lacks the data of its backup`)
    if (step === 'restore' && !isSameData(first.found, planned))
      this.#violate(`after ${after}, ${name} holds ${titleOf(first.found)}, and the plan named ${titleOf(planned)}`)
  }

  #onSwitch({ row: { name, step }, planned }: Confirmed): void {
    const volume = this.#volumes.get(name)
    if (volume === undefined) return
    volume.first = undefined
    // The containers write to this content until they have stopped.
    const content = step === 'restore' ? dataOf(this.#world, name) : undefined
    volume.replaced = { content, nodeId: this.#world.view.volumesNamed(name)[0]?.nodeId ?? '' }
    if (step === 'restore') volume.installed = [...volume.installed, planned]
  }

  #violate(message: string): void {
    this.#world.violate(BACKUPS_RESTORE, message)
  }
}
