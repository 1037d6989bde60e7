import { withChanges } from '../../src/api/engine/overlay-changes.ts'
import type { NetworkTable } from '../../src/api/generated/dispatcher.ts'
import type { Config, Node, NodeDescription, Secret, Task } from '../../src/api/generated/objects.ts'
import { ShoalError } from '../../src/base/errors.ts'
import type { ContainerUsage } from './container-usage.ts'
import type { Controller } from './controller.ts'

/** Runs tasks on this node. Real: engine-executor.ts. Twin: scripted-executor.ts. */
export interface Executor extends AsyncDisposable {
  /** Description of this node; called repeatedly, because it changes. */
  describe(): Promise<NodeDescription>
  /** Sets the node's object, which templates refer to. */
  configure(node: Node): void
  createController(task: Task): Controller
  /**
   * Adds or updates an object that tasks depend on. Networks are programmed in the background, and tasks wait for
   * theirs.
   */
  provide(dependency: Dependency): void
  /** Removes an object that no task needs. */
  withdraw(dependency: DependencyRef): void
  /** Everything provided and not withdrawn. */
  provided(): readonly DependencyRef[]
  /** Those of them whose content is in memory. After a restart, networks are only in the kernel. */
  held(): readonly Dependency[]
  /** Resource usage of a task's container; undefined if it does not run. */
  usage(containerId: string): Promise<ContainerUsage | undefined>
  /** Network id -> revision in the kernel, to be acknowledged. */
  networkRevisions(): ReadonlyMap<string, number>
  /** Calls back after each change of them. Returns the function that unsubscribes. */
  watchNetworks(callback: () => void): () => void
}

export type Dependency =
  | { readonly kind: 'secret'; readonly value: Secret }
  | { readonly kind: 'config'; readonly value: Config }
  | { readonly kind: 'network'; readonly value: NetworkTable }

export interface DependencyRef {
  readonly kind: Dependency['kind']
  readonly id: string
}

/** Reference for withdrawing a dependency. */
export function refOf(dependency: Dependency): DependencyRef {
  return { kind: dependency.kind, id: dependency.kind === 'network' ? dependency.value.networkId : dependency.value.id }
}

/**
 * @param table a whole table, or the changes since an earlier revision
 * @throws `network-table-missing` (failed-precondition) if `before` is not that revision: the session must start over
 */
export function wholeTable(table: NetworkTable, before: NetworkTable | undefined): NetworkTable {
  const { networkId, changes } = table
  if (changes === undefined) return table
  if (before?.revision === changes.since) return withChanges(before, { ...table, changes })
  throw new ShoalError(
    'failed-precondition',
    'network-table-missing',
    `network ${networkId} changed since revision ${changes.since}, but this node has ${before?.revision ?? 'none'}`,
  )
}
