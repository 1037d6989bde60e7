/** What a task used in one step. Times and counts are those of the step, not totals. */
export interface TaskResources {
  readonly taskId: string
  readonly serviceId: string
  readonly cpuUs: number
  /** The periods of its CPU limit in which the task ran; 0 without a limit. */
  readonly periods: number
  /** The periods in which it used up its limit. */
  readonly throttledPeriods: number
  /** How long its limit held it back, added up over the CPUs. */
  readonly throttledUs: number
  /**
   * How long its threads were ready to run but had no CPU, at most the step's length or `cpuUs`, whichever is more. The
   * kernel counts throttled time as waiting too. Undefined if it could not be measured.
   */
  readonly waitingUs: number | undefined
  /** Its memory at the step's end, without the page cache, which the kernel can reclaim. 0 if the task has ended. */
  readonly memoryBytes: number
  /** Its page cache at the step's end. */
  readonly cacheBytes: number
  /** Pages that the kernel had evicted and read back for it. */
  readonly refaults: number
  /** The most that it is known to have held during the step, also without the page cache. */
  readonly memoryPeakBytes: number
  /** Its processes that the kernel killed at the task's own memory limit. */
  readonly limitKills: number
  /** Its processes that the kernel killed because the host was full. */
  readonly hostKills: number
}

/** A service with all its tasks on one host, or a container that is no task. */
export interface ResourceUser {
  readonly name: string
  /** Empty for a container that is no task. */
  readonly serviceId: string
  readonly cpuUs: number
  readonly memoryBytes: number
}

export interface HostResources {
  readonly cpuCount: number
  readonly cpuUs: number
  readonly memoryBytes: number
  readonly memoryTotalBytes: number
  /** The three largest users of CPU and the three of memory, in no order. A deployer may not see all their names. */
  readonly largestUsers: readonly ResourceUser[]
}

/** What a node and its tasks used between two samples, which are 10 s apart. */
export interface ResourceStep {
  /** The step's end, by the node's wall clock. */
  readonly atMs: number
  readonly durationMs: number
  readonly host: HostResources
  /** The running tasks, and those that were killed for memory in this step. */
  readonly tasks: readonly TaskResources[]
}

export interface ResourceSteps {
  /** Calls the listener after each step, until the result is disposed. */
  subscribe(listener: (step: ResourceStep) => void): Disposable
}
