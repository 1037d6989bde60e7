import type { StoreView } from '../../../../manager/store/object-store.ts'
import type { RestorePlan } from '../../../../src/api/generated/cluster-backups.ts'
import type { Node } from '../../../../src/api/generated/objects.ts'
import { stackOf } from '../../../../src/api/swarm/stack.ts'
import { occupiesNode } from '../../../../src/api/swarm/task-state.ts'
import { VOLUMES } from '../volumes/feature.ts'
import type { World } from '../world.ts'
import { SAVED_STACKS, volumesOf } from './stacks.ts'

/**
 * What may keep a restore from succeeding: a fault of the leader, of the repository, or of a node with the stack's data
 * or tasks, and a move of its volumes. A fault elsewhere is no excuse.
 */
export class Disturbances {
  readonly #world: World
  /** When each of these facts held last: "STACK uses NODE", "STACK moves", "NODE is out" and "all are out". */
  readonly #lastAtMs = new Map<string, number>()

  constructor(world: World) {
    this.#world = world
  }

  /** Call it with each state of the store, when that ends. */
  note(view: StoreView): void {
    const nodes = view.list('node')
    const facts = [
      ...nodes.filter(isOut).map(({ id }) => `${id} is out`),
      ...(nodes.every(isOut) ? ['all are out'] : []),
      ...SAVED_STACKS.flatMap(({ name }) => factsOf(view, name)),
    ]
    for (const fact of facts) this.#lastAtMs.set(fact, this.#world.nowMs)
  }

  /** @param stack empty for all */
  haveHit(stack: string, sinceMs: number, plan?: RestorePlan): boolean {
    const world = this.#world
    this.note(world.view)
    const held = (fact: string): boolean => (this.#lastAtMs.get(fact) ?? -Infinity) >= sinceMs
    const stacks = stack === '' ? SAVED_STACKS.map(({ name }) => name) : [stack]
    const isUsed = (node: string): boolean =>
      stacks.some(each => held(`${each} uses ${node}`)) || plan?.volumes.some(row => row.hostname === node) === true
    return (
      world.observerOf(VOLUMES).repository.refusedAtMs >= sinceMs ||
      held('all are out') ||
      stacks.some(each => held(`${each} moves`)) ||
      world.leader === undefined ||
      world.wasHit(world.leader, sinceMs) ||
      world.hosts.some(host => isUsed(host.name) && (world.wasHit(host, sinceMs) || held(`${host.name} is out`)))
    )
  }
}

function factsOf(view: StoreView, stack: string): readonly string[] {
  const volumes = volumesOf(stack).flatMap(name => view.volumesNamed(name))
  const tasks = view.list('task').filter(task => stackOf(task.serviceAnnotations) === stack && occupiesNode(task))
  const nodeIds = [...volumes, ...tasks].map(({ nodeId }) => nodeId)
  return [
    ...[...nodeIds, ...volumes.flatMap(({ move }) => move?.toNodeId ?? [])].map(id => `${stack} uses ${id}`),
    ...(volumes.some(({ move }) => move !== undefined && !move.isRestore) ? [`${stack} moves`] : []),
  ]
}

function isOut({ spec, status }: Node): boolean {
  return spec?.availability !== 'active' || status?.state !== 'ready'
}
