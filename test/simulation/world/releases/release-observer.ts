import type { StoreView } from '../../../../manager/store/object-store.ts'
import type { Service } from '../../../../src/api/generated/objects.ts'
import { stackOf } from '../../../../src/api/swarm/stack.ts'
import { Limiter } from '../../../../src/base/async/limiter.ts'
import { isSameData } from '../../../../src/base/same-data.ts'
import { cannotServe, isGoodImage } from '../behaviour.ts'
import { isAsPromised } from '../excuses.ts'
import type { Commit, Observer } from '../feature.ts'
import { fitsNowhere, healthyContainers, imageOf, isServer, nameOf, rolloutOf, wantedReplicas } from '../services.ts'
import type { StackFile } from '../stack-file.ts'
import type { World } from '../world.ts'

/** Time beyond the monitor period after which the leader must know that a stack runs well. */
const KNOWN_MS = 15_000

interface Promises {
  /** A failed deployment is rolled back. */
  readonly rollsBack: boolean
  /** An unchanged image name keeps its digest. */
  readonly keepsDigests: boolean
}

/** What the model knows of a stack. A version is a service's name with its image. */
interface History {
  changedAtMs: number
  /** The versions that last ran well together, and all that were deployed since. Absent: none have, so far. */
  recent?: Set<string> | undefined
  isJudged: boolean
  /** The version that the last change has brought, if it cannot run. */
  bad?: string | undefined
  /** Its client has promised a rollback. */
  isRollbackDue?: boolean
}

/** Checks that a failed deployment is rolled back without its client, and no further than to what last ran well. */
export class ReleaseObserver implements Observer {
  /** Releases follow each other, as the jobs of a pipeline do. */
  readonly turns = new Limiter(1)
  readonly #world: World
  readonly #stacks = new Map<string, History>()
  #release: (Promises & { readonly file: StackFile }) | undefined

  constructor(world: World) {
    this.#world = world
  }

  async releases(file: StackFile, promises: Promises, deploy: () => Promise<unknown>): Promise<void> {
    this.#release = { ...promises, file }
    await deploy().finally(() => (this.#release = undefined))
  }

  onCommit({ before, view, changes }: Commit): void {
    this.judgeAll(before)
    const touched = changes.flatMap(({ kind, object }) =>
      kind === 'stack' ? object.id : kind === 'service' ? (stackOf(object.spec?.annotations) ?? []) : [],
    )
    for (const name of new Set(touched)) this.#onChange(name, before, view)
  }

  /** A quiet cluster has no commits, so a step that is about to disturb it calls this first. */
  judgeAll(view: StoreView): void {
    for (const [name, history] of this.#stacks) if (!history.isJudged) this.#judge(view, name, history)
  }

  atRest(): void {
    const { view } = this.#world
    for (const [name, { bad, isRollbackDue }] of this.#stacks)
      if (isRollbackDue && servicesOf(view, name).some(service => versionOf(service) === bad))
        this.#violate(`the deployment of ${bad} has failed, and the stack ${name} is not rolled back`)
  }

  #onChange(name: string, before: StoreView, view: StoreView): void {
    const services = servicesOf(view, name)
    if (services.length === 0) return void this.#stacks.delete(name)
    const history = this.#stacks.get(name)
    const [old, revision] = [before, view].map(each => each.get('stack', name)?.revisions.at(-1))
    const made = revision?.number === old?.number ? undefined : revision
    const changed = services.filter(service => isChangedByUser(service, before.get('service', service.id)))
    const isRollback = made?.message.startsWith('rollback') === true
    if (!isRollback && !made?.client && changed.length === 0 && services.length === servicesOf(before, name).length)
      return
    const fresh = { changedAtMs: this.#world.nowMs, isJudged: false }
    if (isRollback) {
      const stale = history?.bad && changed.map(versionOf).find(version => history.recent?.has(version) === false)
      if (stale) this.#violate(`the rollback from ${history.bad} goes past the newest good version, to ${stale}`)
      return void this.#stacks.set(name, fresh)
    }
    for (const service of changed) history?.recent?.add(versionOf(service))
    const isNew = (service: Service): boolean =>
      imageOf(service.spec) !== imageOf(before.get('service', service.id)?.spec)
    // An image update undoes itself, and is not what a later rollback refers to.
    const bad = changed.find(each => isNew(each) && isHopeless(view, each) && made?.client !== 'image-updates')
    const release = made?.client && this.#release?.file.name === name ? this.#release : undefined
    if (release?.keepsDigests)
      for (const service of changed)
        if (imageOf(before.get('service', service.id)?.spec).startsWith(`${imageOf(service.spec)}@`))
          this.#violate(`a deployment drops the digest of ${versionOf(service)}`)
    this.#stacks.set(name, {
      ...fresh,
      recent: history?.recent,
      bad: bad && versionOf(bad),
      isRollbackDue:
        release?.rollsBack === true &&
        !isAsPromised('DeploysWhole', { 'returns to the newest version that ran well': history?.recent === undefined }),
    })
  }

  /** Notes the stack's versions once all their containers have served for long enough. */
  #judge(view: StoreView, name: string, history: History): void {
    const world = this.#world
    if (world.nowMs - history.changedAtMs < KNOWN_MS || !world.hasRecovered) return
    const services = servicesOf(view, name)
    const runsWell = (service: Service): boolean => {
      const { monitorMs, delayMs } = rolloutOf(service)
      const containers = healthyContainers(world, service)
      return (
        isServer(service) &&
        isGoodImage(imageOf(service.spec)) &&
        service.updateStatus?.state.match(/paused|rollback/) == null &&
        containers.length >= Math.max(1, wantedReplicas(view, service)) &&
        containers.every(
          ({ task, servedMs = 0 }) =>
            servedMs > monitorMs + delayMs + KNOWN_MS &&
            isSameData(view.get('task', task.id)?.spec, service.spec?.task),
        )
      )
    }
    if (!services.every(runsWell)) return
    world.count('a stack runs well')
    history.recent = new Set(services.map(versionOf))
    history.isJudged = true
    history.bad = undefined
  }

  #violate(message: string): void {
    this.#world.violate('DeploysWhole', message)
  }
}

function servicesOf(view: StoreView, stack: string): readonly Service[] {
  return view.list('service').filter(({ spec }) => stackOf(spec?.annotations) === stack)
}

function versionOf(service: Service): string {
  return `${nameOf(service)} (${imageOf(service.spec).split('@')[0]})`
}

/** An automatic rollback leaves no previous spec, as in Docker. A pause on request counts as a change. */
function isChangedByUser(service: Service, old: Service | undefined): boolean {
  if (old === undefined || service.updateStatus?.pausedByUser !== old.updateStatus?.pausedByUser) return true
  return service.previousSpec !== undefined && !isSameData(service.spec, old.spec)
}

function isHopeless(view: StoreView, service: Service): boolean {
  const cannotRun = cannotServe(imageOf(service.spec), rolloutOf(service).monitorMs) || fitsNowhere(service.spec?.task)
  return isServer(service) && wantedReplicas(view, service) > 0 && cannotRun
}
