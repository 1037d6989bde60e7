import type { NetworkExaminationRequest, NetworkFinding } from '../../api/engine/network-examination.ts'
import { abortable } from '../../base/async/abort.ts'
import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import { TaskGroup } from '../../base/async/task-group.ts'
import { ownFindings } from './own-findings.ts'
import type { Networks } from '../../../agent/network/networks.ts'

/** Delay until a new node has its networks, and the others know it. */
const SETTLE_MS = 3_000
/** Consecutive failed checks before a fault counts as persistent. */
const CHECKS_MIN = 3
/** Interval for checking a persistent fault again. */
const RECHECK_MS = 60_000

export interface SelfCheckDeps {
  readonly networks: Pick<Networks, 'examine' | 'overlayRevisions'>
  readonly hostname: string
  readonly clock: Clock
  readonly logger: Logger
}

/** Checks connectivity to the other nodes after this node has joined, or its daemon has started. */
export class SelfCheck implements AsyncDisposable {
  readonly #deps: SelfCheckDeps
  #group: TaskGroup | undefined
  #findings: readonly NetworkFinding[] = []

  constructor(deps: SelfCheckDeps) {
    this.#deps = deps
  }

  /** For `docker info`. */
  warnings(): readonly string[] {
    return this.#findings.map(
      ({ Problem, Remedy }) => `WARNING: In the swarm's networks, ${Problem}. Remedy: ${Remedy}`,
    )
  }

  /**
   * Starts in the background. Errors are not reported.
   * @param managers IP:port of the other managers
   */
  start(managers: () => readonly string[]): void {
    this.#group = new TaskGroup(this.#deps.logger)
    this.#group.run('look at the way to other nodes', signal => this.#run(managers, signal))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#group?.[Symbol.asyncDispose]()
    this.#group = undefined
    this.#findings = []
  }

  async #run(managers: () => readonly string[], signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#deps
    for (let checks = 1; ; checks++) {
      await clock.sleep(checks <= CHECKS_MIN ? SETTLE_MS : RECHECK_MS, signal)
      const networks = [...this.#deps.networks.overlayRevisions().keys()]
      const findings = await this.#check(
        { Networks: networks.map(ID => ({ ID })), Managers: managers(), IsBrief: true },
        signal,
      )
      if (findings.length === 0) {
        if (this.#findings.length > 0) logger.info('containers of this node reach the others of the swarm again')
        this.#findings = []
        if (networks.length > 0 || checks >= CHECKS_MIN) return
      } else if (checks >= CHECKS_MIN) {
        for (const { Problem: problem, Remedy: remedy } of findings.filter(each => !this.#isKnown(each)))
          logger.warn('containers of this node may not reach others of the swarm', { problem, remedy })
        this.#findings = findings
      }
    }
  }

  #isKnown({ Problem }: NetworkFinding): boolean {
    return this.#findings.some(each => each.Problem === Problem)
  }

  async #check(request: NetworkExaminationRequest, signal: AbortSignal): Promise<readonly NetworkFinding[]> {
    const { networks, hostname, logger } = this.#deps
    const examining = networks.examine?.(request, signal)
    if (examining === undefined) return []
    try {
      return ownFindings(await abortable(examining, signal), hostname)
    } catch (err) {
      signal.throwIfAborted()
      logger.debug("this node's networks could not be looked at", { err })
      return []
    }
  }
}
