import type { HostConfig } from '../../../src/api/engine/engine-json.ts'
import type { Clock } from '../../../src/base/clock.ts'
import { binarySize } from '../../../src/base/human-size.ts'
import type { Logger } from '../../../src/base/logger.ts'
import { Mutex } from '../../../src/base/async/mutex.ts'
import type { TaskGroup } from '../../../src/base/async/task-group.ts'
import type { Kernel } from '../../kernel/kernel.ts'
import { logarithmicWeight } from '../runtime/cpu-weight.ts'
import { MEMORY_FILES, memoryBudget } from './memory-budget.ts'

/** `builder.resources` of daemon.json. Absent fields have defaults. */
export interface StepResources {
  /** The memory limit of all steps together; 0 for none. Default: the available memory. */
  readonly memoryBytes?: number
  /** How much memory the default of `memoryBytes` leaves free. */
  readonly reservedMemoryBytes?: number
  /** Weight of all steps together, where a container has 1024. */
  readonly cpuShares?: number
  /** Processes and threads of one step; 0 for no limit. */
  readonly processes?: number
}

/** The limits of a step that is about to run. Dispose of it when the step has ended. */
export interface AdmittedStep extends Disposable {
  readonly hostConfig: HostConfig
  /** Which memory limit the step had, and how to change it. */
  describeMemory(): string
}

export interface StepLimitsOptions {
  readonly kernel: Pick<Kernel, 'cgroups' | 'host'>
  readonly clock: Clock
  readonly logger: Logger
  readonly tasks: TaskGroup
  /** The cgroup of all steps. */
  readonly cgroup: string
  readonly settings: () => StepResources
}

const CPU_SHARES_DEFAULT = 128
const PROCESSES_MAX = 32_768
/** If memory runs out despite the limits, the OOM killer picks a step before anything else. */
const OOM_SCORE = 1000
/** How often the memory limit is adjusted to what the rest of the host uses. */
const ADJUST_INTERVAL_MS = 500
/** The shared cgroup is kept for this many ADJUST_INTERVAL_MS without a step, since a build's next step comes soon. */
const IDLE_ROUNDS_MAX = 4
const CONTROLLERS = ['memory', 'cpu', 'pids'] as const

/**
 * Keeps builds from harming their host. All steps share one cgroup, since separate limits would add up to more than the
 * host has. The cgroup exists only while steps run.
 */
export class StepLimits {
  readonly #options: StepLimitsOptions
  readonly #changes = new Mutex()
  #runningSteps = 0
  #idleRounds = 0
  #hasSharedCgroup = false
  /** The limit in force; 0 for none. */
  #memoryBytes = 0

  constructor(options: StepLimitsOptions) {
    this.#options = options
  }

  /** @param asked the limits that the build's client requests, which apply within the shared ones */
  async admit(asked: HostConfig): Promise<AdmittedStep> {
    const { cgroup, settings, kernel } = this.#options
    this.#runningSteps++
    this.#idleRounds = 0
    const isShared = !asked.CgroupParent && (await this.#changes.run(() => this.#ensureSharedCgroup()))
    const { cpuShares = CPU_SHARES_DEFAULT, processes = Math.min(kernel.host.tasksMax >> 2, PROCESSES_MAX) } =
      settings()
    const standaloneLimitBytes = isShared ? 0 : this.#wantedBytes()
    // Outside the shared cgroup, the step gets the shared limits as its own.
    const placed = isShared
      ? { CgroupParent: cgroup }
      : { Memory: asked.Memory || standaloneLimitBytes, CpuShares: asked.CpuShares || cpuShares }
    return {
      hostConfig: { ...asked, ...placed, PidsLimit: processes, OomScoreAdj: OOM_SCORE },
      describeMemory: () =>
        describeMemory(asked.Memory ?? 0, isShared ? this.#memoryBytes : standaloneLimitBytes, settings()),
      [Symbol.dispose]: () => void this.#runningSteps--,
    }
  }

  /** Removes the cgroup, with what the steps of a killed daemon left in it. */
  async restore(): Promise<void> {
    await this.#options.kernel.cgroups.remove(this.#options.cgroup)
  }

  /** @returns false where the cgroup cannot be made */
  async #ensureSharedCgroup(): Promise<boolean> {
    if (this.#hasSharedCgroup) return true
    const { kernel, cgroup, settings, tasks, logger } = this.#options
    const { cgroups, host } = kernel
    const { cpuShares = CPU_SHARES_DEFAULT, processes } = settings()
    try {
      cgroups.create(
        cgroup,
        CONTROLLERS.filter(name => cgroups.has(name)),
      )
      if (cgroups.has('cpu') && cgroups.version === 1) cgroups.write(cgroup, 'cpu', 'cpu.shares', String(cpuShares))
      if (cgroups.has('cpu') && cgroups.version === 2)
        cgroups.write(cgroup, 'cpu', 'cpu.weight', String(logarithmicWeight(cpuShares)))
      if (cgroups.has('pids') && processes !== 0)
        cgroups.write(cgroup, 'pids', 'pids.max', String(Math.max(host.tasksMax >> 1, processes ?? 0)))
      this.#memoryBytes = 0
      await this.#limitMemory()
    } catch (err) {
      logger.warn('build steps have no common cgroup; each is limited alone', { cgroup, err })
      return false
    }
    this.#hasSharedCgroup = true
    tasks.run('limits of build steps', signal => this.#adjustUntilIdle(signal))
    return true
  }

  async #adjustUntilIdle(signal: AbortSignal): Promise<void> {
    const { clock, kernel, cgroup } = this.#options
    for (let isOver = false; !isOver;) {
      await clock.sleep(ADJUST_INTERVAL_MS, signal).catch(() => undefined)
      isOver = await this.#changes.run(async () => {
        if (this.#runningSteps === 0) this.#idleRounds++
        if (signal.aborted || this.#idleRounds > IDLE_ROUNDS_MAX) {
          this.#hasSharedCgroup = false
          await kernel.cgroups.remove(cgroup)
          return true
        }
        // cgroup v1 refuses a limit below the current usage. The next round retries.
        await this.#limitMemory().catch(() => undefined)
        return false
      })
    }
  }

  async #limitMemory(): Promise<void> {
    const { kernel, cgroup } = this.#options
    const { cgroups } = kernel
    const bytes = this.#wantedBytes()
    if (bytes === this.#memoryBytes) return
    const unlimited = cgroups.version === 1 ? '-1' : 'max'
    // This write runs on another thread, because the kernel frees memory before it accepts a lower limit.
    await cgroups.writeSlowly(cgroup, 'memory', MEMORY_FILES[cgroups.version].limit, String(bytes || unlimited))
    this.#memoryBytes = bytes
  }

  #wantedBytes(): number {
    const { kernel, cgroup, settings } = this.#options
    const { memoryBytes, reservedMemoryBytes } = settings()
    if (!kernel.cgroups.has('memory')) return 0
    return memoryBytes ?? memoryBudget(kernel, cgroup, reservedMemoryBytes)
  }
}

function describeMemory(stepLimitBytes: number, sharedLimitBytes: number, { memoryBytes }: StepResources): string {
  const size = (bytes: number): string => binarySize(bytes, 4)
  if (stepLimitBytes > 0 && (sharedLimitBytes === 0 || stepLimitBytes <= sharedLimitBytes))
    return `the step may use ${size(stepLimitBytes)} (--memory of the build)`
  if (sharedLimitBytes === 0) return 'the host has none left'
  const origin = memoryBytes === undefined ? ', which is what this host can spare' : ''
  return (
    `all build steps together may use ${size(sharedLimitBytes)}${origin}; ` +
    'change that with builder.resources.memory in daemon.json'
  )
}
