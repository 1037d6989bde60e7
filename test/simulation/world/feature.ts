/** What a feature brings to the simulated world: its part of the workload, and its invariants. */
import type { AgentOptions } from '../../../agent/agent.ts'
import type { Controller } from '../../../agent/exec/controller.ts'
import type { Dependency } from '../../../agent/exec/executor.ts'
import type { ManagerOptions } from '../../../manager/manager.ts'
import type { StoreChange, StoreView } from '../../../manager/store/object-store.ts'
import type { NodeDescription, Task } from '../../../src/api/generated/objects.ts'
import type { ManagerIo } from '../../../src/features/manager.ts'
import type { Container, ContainerEvent } from './container.ts'
import type { Daemon, Host } from './host.ts'
import type { ServiceFile, StackFile } from './stack-file.ts'
import type { Draft, Story } from './story.ts'
import type { World } from './world.ts'

export interface WorldFeature<Watcher extends Observer = Observer> {
  readonly name: string
  /** Share of the seeds whose workload has it. Its observer runs in all seeds. */
  readonly share: number
  /** In place of a share: each n-th seed has it. The stories of the other seeds then do not depend on it. */
  readonly inEveryNthSeed?: number
  /** Its seeds have no other features than these. */
  readonly onlyWith?: readonly string[]
  /** Its seeds have these features, whatever their share. */
  readonly alwaysWith?: readonly string[]
  /** Its seeds draw at most this many steps, if they would take too long otherwise. */
  readonly stepsMax?: number
  /** The clusters of its seeds, one of which is drawn. */
  readonly clusters?: readonly Pick<Story, 'managers' | 'workers'>[]
  /** Its seeds mostly have three managers, and others mostly one, which takes half the time. */
  readonly wantsManagers?: true
  /** The features of the manager that it exercises. */
  readonly covers?: readonly string[]
  readonly actions?: readonly ActionType[]
  /** Adds this feature's keys to a service that is being drawn for `stack`. */
  decorate?(service: ServiceFile, stack: StackFile, draft: Draft): ServiceFile
  observe?(world: World): Watcher
  readonly plants?: readonly Plant[]
}

/** A command or a fault. Its arguments are plain data, so that a story can be stored and shrunk. */
export interface ActionType<Args = unknown> {
  readonly kind: string
  /** How often it is drawn, relative to the others. */
  readonly weight: number
  /** A story of its feature that has not drawn it gets it at a random place. */
  readonly isCertain?: true
  /** Undefined if the story so far gives it nothing to act on. */
  draw(draft: Draft): Args | undefined
  /** The command as a user would type it, or the fault in words. */
  tell(args: Args): string
  /** The next step does not wait for it. A ShoalError counts as a refusal, and any other error fails the run. */
  run(world: World, args: Args): Promise<void>
}

/** Checks the types of an action's arguments, and then hides them. */
export function action<Args>(type: ActionType<Args>): ActionType {
  return type
}

/** A committed change of the cluster's state. Each is reported once, whichever manager applies it first. */
export interface Commit {
  readonly before: StoreView
  readonly view: StoreView
  readonly changes: readonly StoreChange[]
}

/** Watches one run, and reports with World.violate(). It may also model what lies outside Shoal. */
export interface Observer {
  managerOptions?(host: Host): Partial<ManagerOptions>
  /** Stand-ins for what the manager's features need from outside. */
  managerIo?(host: Host): ManagerIo
  agentOptions?(host: Host): Partial<AgentOptions>
  /** Adds to what a node tells the managers about itself. */
  describe?(host: Host, description: NodeDescription): NodeDescription
  /** Called at each start of a host's daemon, before its agent starts. */
  onDaemon?(daemon: Daemon): TaskHooks | undefined
  /** The host has lost its power: its daemon is dead, and its containers have exited. */
  onPowerCut?(host: Host): void
  /** Prepares the running cluster, before the first step. */
  setUp?(): Promise<void>
  onCommit?(commit: Commit): void
  onContainer?(container: Container, event: ContainerEvent): void
  /** A node has received a secret, a config or a network's table. */
  onProvide?(host: Host, dependency: Dependency): void
  /** Ends what would keep the cluster from coming to rest. */
  afterSteps?(): Promise<void>
  /** Asked every few seconds after the last step: what the cluster has yet to do. */
  pending?(): string | undefined
  /** Checks the cluster when nothing has been pending for some minutes. */
  atRest?(): void | Promise<void>
  /** Removes what this feature has created, before the stacks are removed. */
  cleanUp?(): Promise<void>
  /** Asked every few seconds after everything was removed: what is still there. */
  leftover?(): string | undefined
  atEnd?(): void
  /** The story of a new cluster that succeeds this one. Only its steps are played. */
  sequel?(): Story | undefined
}

/** A feature's steps in the life of a task on its node. They throw as those of a Controller do. */
export interface TaskHooks {
  /** Wraps the task's controller, or replaces it. */
  control?(task: Task, inner: Controller): Controller
  /** Before the container is created. */
  prepare?(task: Task, signal: AbortSignal): Promise<void>
  /** Right before the container starts. */
  admit?(task: Task, container: Container, signal: AbortSignal): Promise<void>
}

/** A bug that is put into the product from outside, to show that an invariant notices it. */
export interface Plant {
  readonly name: string
  readonly what: string
  /** The invariant that must notice it while all others are switched off. */
  readonly invariant: string
  readonly edits: readonly Edit[]
}

/** Replaces text that occurs exactly once in a compiled module. */
export interface Edit {
  /** The path of its source. */
  readonly file: string
  readonly from: string
  readonly to: string
}
