import type { Controller } from '../../../../agent/exec/controller.ts'
import type { StoreView } from '../../../../manager/store/object-store.ts'
import type { Task } from '../../../../src/api/generated/objects.ts'
import { stackOf } from '../../../../src/api/swarm/stack.ts'
import { OWNER_STOPPED } from '../../../../src/api/swarm/status-messages.ts'
import { isTaskDesired, isTaskHealthy, occupiesNode } from '../../../../src/api/swarm/task-state.ts'
import { volumeName } from '../../../../src/api/swarm/volume/volume-labels.ts'
import { ShoalError } from '../../../../src/base/errors.ts'
import type { Container } from '../container.ts'
import type { Observer, TaskHooks } from '../feature.ts'
import type { Daemon } from '../host.ts'
import type { World } from '../world.ts'

export const STACK = 'machine'
const [OWNER, SIDECAR] = [`${STACK}_vpn`, `${STACK}_client`]

const isMember = (task: Task): boolean => stackOf(task.serviceAnnotations) === STACK

/**
 * Whether a member's task has a reason to follow its group to another node, which takes tasks. The group is where its
 * volumes are, or else where more of its other tasks run, and never on a paused node. A sidecar also follows its owner.
 */
export function isAwayFromGroup(view: StoreView, task: Task): boolean {
  if (!isMember(task) || task.volumes !== undefined) return false
  const others = view
    .list('task')
    .filter(each => isMember(each) && each.id !== task.id && isTaskDesired(each) && occupiesNode(each))
  const volumes = view.list('volume').filter(volume => volumeName(volume).startsWith(`${STACK}_`))
  const runningOn = (id: string): number => others.filter(each => each.nodeId === id && isTaskHealthy(each)).length
  const isPaused = view.get('node', task.nodeId)?.spec?.availability === 'pause'
  const isHome = (id: string): boolean =>
    volumes.length > 0
      ? volumes.some(({ nodeId }) => nodeId === id)
      : runningOn(id) > runningOn(task.nodeId) || (isPaused && others.some(({ nodeId }) => nodeId === id))
  const hasOwner = (id: string): boolean =>
    task.serviceAnnotations?.name === SIDECAR &&
    others.some(each => each.nodeId === id && each.serviceAnnotations?.name === OWNER)
  return view
    .list('node')
    .filter(({ id, spec, status }) => id !== task.nodeId && spec?.availability === 'active' && status?.state !== 'down')
    .some(({ id }) => isHome(id) || hasOwner(id))
}

/** Models agent/exec/sidecar-controller.ts, and checks that the group ends up whole on one node. */
export class GroupObserver implements Observer {
  readonly #world: World
  /** By the id of a sidecar's task: the container whose network it has joined. */
  readonly #owners = new Map<string, Container>()

  constructor(world: World) {
    this.#world = world
  }

  onDaemon(daemon: Daemon): TaskHooks {
    return {
      control: (task, inner) =>
        task.serviceAnnotations?.name === SIDECAR ? this.#asSidecar(daemon, task, inner) : inner,
      admit: async task => {
        if (task.serviceAnnotations?.name !== SIDECAR) return
        const isOwner = (each: Container): boolean =>
          each.task.serviceAnnotations?.name === OWNER && each.state === 'healthy'
        const owner = [...daemon.host.containers.values()].find(isOwner)
        if (owner === undefined) throw new ShoalError('unavailable', 'owner-not-ready', `waits for ${OWNER}`)
        this.#owners.set(task.id, owner)
      },
    }
  }

  #asSidecar({ clock }: Daemon, task: Task, inner: Controller): Controller {
    const waitAlone = inner.wait.bind(inner)
    inner.wait = async (signal, clients) => {
      const [owner, orphaned] = [this.#owners.get(task.id), new AbortController()]
      const check = (): void => void clock.after(0, () => owner?.isRunning === true || orphaned.abort())
      const unwatch = owner?.watch(check)
      check()
      try {
        return await waitAlone(AbortSignal.any([signal, orphaned.signal]), clients)
      } catch (error) {
        if (!orphaned.signal.aborted) throw error
      } finally {
        unwatch?.()
      }
      await inner.shutdown(signal, clients)
      throw new ShoalError('failed-precondition', 'owner-stopped', OWNER_STOPPED)
    }
    return inner
  }

  atRest(): void {
    const running = this.#world.containers.filter(each => each.isRunning && isMember(each.task))
    if (running.length > 0) this.#world.count('a group runs')
    if (new Set(running.map(({ host }) => host)).size > 1)
      this.#world.violate('Converges', `the group is spread: ${running.map(({ name }) => name).join(', ')}`)
  }
}
