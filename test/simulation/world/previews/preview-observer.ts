import { refuseSecretOfVolume } from '../../../../manager/control/cluster-volume-commands.ts'
import { imagesOf } from '../../../../manager/store/image-catalog.ts'
import { stackObjects } from '../../../../manager/store/stack-objects.ts'
import type { Secret } from '../../../../src/api/generated/objects.ts'
import { orReason } from '../../../../src/api/swarm/labels/label-values.ts'
import { livePreviews } from '../../../../src/features/previews/manager/records.ts'
import { PREVIEWS_RPC } from '../../../../src/api/generated/methods.ts'
import { withPreviewMark } from '../../../../src/api/swarm/labels/preview.ts'
import { stackOf } from '../../../../src/api/swarm/stack.ts'
import { isAsPromised, isExcused } from '../excuses.ts'
import type { Commit, Observer } from '../feature.ts'
import { nameOf } from '../services.ts'
import type { World } from '../world.ts'

/** Checks that a preview lasts until its time is over, and then leaves nothing. */
export class PreviewObserver implements Observer {
  /** The stacks that a person has asked to remove. */
  readonly removed = new Set<string>()
  readonly #world: World
  /** The stack of each preview that there has been, by its id. */
  readonly #stacks = new Map<string, string>()

  constructor(world: World) {
    this.#world = world
  }

  onCommit({ before, view, changes }: Commit): void {
    if (!changes.some(({ kind }) => kind === 'resource')) return
    const live = livePreviews(view)
    for (const { name: id, value } of live) this.#stacks.set(id, value.stack)
    for (const { name: id, value } of livePreviews(before)) {
      if (live.some(({ name }) => name === id) || this.removed.has(value.stack)) continue
      this.#world.count('a preview expires')
      if (this.#world.clock.nowMs() < value.expiresAtMs) this.#violate(`${value.stack} is removed before its time`)
    }
  }

  pending(): string | undefined {
    const { view, clock } = this.#world
    const waiting = livePreviews(view).find(({ value }) => value.expiresAtMs > clock.nowMs())
    return waiting && `the preview ${waiting.value.stack} has not expired`
  }

  async atRest(): Promise<void> {
    const { view } = this.#world
    const tasks = view.list('task').filter(
      ({ nodeId }) =>
        !isExcused('FollowsGit', {
          "A down node's task records stay": view.get('node', nodeId)?.status?.state === 'down',
        }),
    )
    for (const [id, stack] of this.#stacks) {
      // A preview stays, without its services, while a cluster volume uses one of its secrets.
      const isUsed = (secret: Secret): boolean =>
        stackOf(secret.spec?.annotations) === stack &&
        orReason(() => refuseSecretOfVolume(view, nameOf(secret))) !== undefined
      if (
        isAsPromised('FollowsGit', { 'or cluster volumes still use': view.list('secret').some(isUsed) }) &&
        stackObjects(view, stack).services.length === 0
      )
        continue
      const [left] = [
        ...livePreviews(view).flatMap(({ name }) => (name === id ? 'its record' : [])),
        ...(['service', 'network', 'secret', 'config'] as const).flatMap(kind =>
          view.list(kind).flatMap(each => (stackOf(each.spec?.annotations) === stack ? nameOf(each) : [])),
        ),
        ...tasks.flatMap(task => (stackOf(task.serviceAnnotations) === stack ? 'a task' : [])),
        ...view.list('volume').flatMap(volume => (nameOf(volume).includes(id) ? nameOf(volume) : [])),
        ...imagesOf(view).flatMap(({ repository }) => (repository.includes(id) ? repository : [])),
        ...(view.get('stack', stack) === undefined ? [] : ['its revisions']),
      ]
      if (left !== undefined) this.#violate(`${stack} has expired, and has left ${left}`)
      if (!(await this.#isLeftover(id))) this.#violate(`${stack} has expired, and nodes are told to keep its volumes`)
    }
  }

  /** What a node is told about a volume of the preview. */
  async #isLeftover(id: string): Promise<boolean> {
    const { names } = await this.#world.call(PREVIEWS_RPC.findLeftovers, { names: [withPreviewMark('data', id)] })
    return names.length > 0
  }

  #violate(what: string): void {
    this.#world.violate('FollowsGit', `the preview ${what}`)
  }
}
