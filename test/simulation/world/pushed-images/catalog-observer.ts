import { imagesOf } from '../../../../manager/store/image-catalog.ts'
import type { StoreView } from '../../../../manager/store/object-store.ts'
import { DISKS_RPC } from '../../../../src/api/generated/methods.ts'
import { originOf } from '../../../../src/api/swarm/one-off.ts'
import { hasStopped, isTaskDesired } from '../../../../src/api/swarm/task-state.ts'
import { isExcused } from '../excuses.ts'
import type { Commit, Observer } from '../feature.ts'
import { imageOf, nameOf, taskImageOf } from '../services.ts'
import type { World } from '../world.ts'

const ASK_MS = 10_000

interface Need {
  readonly image: string
  readonly user: string
  /** `shoal machine rmi` without --force refuses to remove it. */
  readonly isGuarded: boolean
}

/** Checks that no cleanup drops a pushed image which a task, a rollback or a kept revision needs. */
export class CatalogObserver implements Observer {
  /** The names that a person is removing. */
  readonly named: string[] = []
  readonly #world: World

  constructor(world: World) {
    this.#world = world
  }

  onCommit({ before, view, changes }: Commit): void {
    if (!changes.some(({ kind }) => kind === 'cluster')) return
    for (const { repository, digest } of imagesOf(before)) {
      if (imagesOf(view).some(image => image.digest === digest)) continue
      this.#world.count('a pushed image is dropped')
      const isNamed = isExcused('CleanupKeepsNeeded', {
        'Removing an image by name blocks rollbacks to it': this.named.some(name => repository.endsWith(`/${name}`)),
      })
      const need = needsIn(view).find(({ image, isGuarded }) => image.endsWith(digest) && (isGuarded || !isNamed))
      if (need !== undefined) this.#violate(`${need.image} is dropped, which ${need.user} needs`)
    }
  }

  /** Asks, as a node whose disk fills, which images it must keep. */
  async checkNeeded(hostName: string): Promise<void> {
    const { agent } = this.#world.host(hostName).daemon ?? {}
    if (agent === undefined) return
    const before = needsIn(this.#world.view, hostName)
    const asked = agent.call(DISKS_RPC.neededImages, {}, { timeoutMs: ASK_MS })
    // The call of a daemon that is killed never ends.
    const answer = await Promise.race([asked, this.#world.clock.sleep(ASK_MS)])
    const after = needsIn(this.#world.view, hostName)
    const lost = before.find(
      ({ image }) => after.some(each => each.image === image) && !answer?.references.includes(image),
    )
    if (answer !== undefined && lost !== undefined)
      this.#violate(`${hostName} may clean away ${lost.image}, which ${lost.user} needs`)
  }

  #violate(message: string): void {
    this.#world.violate('CleanupKeepsNeeded', message)
  }
}

/** @param nodeId only the tasks of this node count; by default all */
function needsIn(view: StoreView, nodeId?: string): readonly Need[] {
  const tasks = nodeId === undefined ? view.list('task') : view.tasksOfNode(nodeId)
  return [
    ...view.list('service').flatMap(service =>
      [service.spec, service.previousSpec, service.lastGood?.spec].map(spec => ({
        ...{ image: imageOf(spec), isGuarded: true },
        user: `${nameOf(service)} or its rollback`,
      })),
    ),
    ...view
      .list('stack')
      .flatMap(({ id, revisions }) =>
        revisions.flatMap(({ number, services }) =>
          services.map(spec => ({ image: imageOf(spec), user: `revision ${number} of ${id}`, isGuarded: false })),
        ),
      ),
    ...tasks
      .filter(task => isTaskDesired(task) && !hasStopped(task) && view.get('service', originOf(task)) !== undefined)
      .map(task => ({ image: taskImageOf(task), user: `the task ${task.annotations?.name}`, isGuarded: false })),
  ].filter(({ image }) => image !== '')
}
