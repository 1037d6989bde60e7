import type { HealthcheckResult } from '../../../../src/api/engine/engine-json.ts'
import { maskVariables } from '../../../../src/api/engine/mask-secrets.ts'
import type { Clock } from '../../../../src/base/clock.ts'
import { messageOf } from '../../../../src/base/errors.ts'
import type { Container } from '../record/container.ts'
import { isoTime } from '../record/container-record.ts'
import { healthPlan, nextProbeMs, STARTING, stepHealth, type HealthPlan } from './health.ts'

export interface HealthMonitorOptions {
  readonly clock: Clock
  /** Runs a command in the container. An abort kills it and returns the output so far. */
  readonly probe: (
    container: Container,
    command: readonly string[],
    signal: AbortSignal,
  ) => Promise<{ readonly exitCode: number; readonly output: string }>
  readonly publish: (container: Container, action: string) => void
  /** Called after each check. */
  readonly onCheck?: ((failed: boolean) => void) | undefined
}

/** The times at which Shoal itself has frozen a container. */
interface Suspensions {
  begun: number
  open: number
  /** Of those that have ended. */
  totalMs: number
}

/** Runs the health checks of running containers. */
export class HealthMonitor {
  readonly #options: HealthMonitorOptions
  readonly #suspensions = new WeakMap<Container, Suspensions>()

  constructor(options: HealthMonitorOptions) {
    this.#options = options
  }

  /** Until disposal no check starts, none that is under way counts, and the start period stands still. */
  suspend(container: Container): Disposable {
    const { clock } = this.#options
    const suspensions = this.#suspensionsOf(container)
    const startMs = clock.monotonicMs()
    suspensions.begun++
    suspensions.open++
    return {
      [Symbol.dispose]: () => {
        suspensions.open--
        suspensions.totalMs += clock.monotonicMs() - startMs
      },
    }
  }

  /** Runs checks until the signal aborts at the end of the run. */
  async run(container: Container, signal: AbortSignal): Promise<void> {
    const { config } = container.record
    const plan = healthPlan(config.Healthcheck, config.Shell)
    if (plan === undefined) return
    const { clock } = this.#options
    const suspensions = this.#suspensionsOf(container)
    const startMs = clock.monotonicMs() - suspensions.totalMs
    const sinceStartMs = (): number => clock.monotonicMs() - suspensions.totalMs - startMs
    while (true) {
      try {
        await clock.sleep(nextProbeMs(container.state.health ?? STARTING, plan, sinceStartMs()), signal)
      } catch {
        return // Only the end of the run interrupts the sleep.
      }
      if (container.state.status !== 'running' || suspensions.open > 0) continue
      const { begun } = suspensions
      const result = await this.#probe(container, plan, signal)
      if (suspensions.begun !== begun) continue
      this.#options.onCheck?.(result.ExitCode !== 0)
      if (!signal.aborted) await this.#record(container, result, plan, sinceStartMs())
    }
  }

  #suspensionsOf(container: Container): Suspensions {
    const suspensions = this.#suspensions.get(container) ?? { begun: 0, open: 0, totalMs: 0 }
    this.#suspensions.set(container, suspensions)
    return suspensions
  }

  async #probe(container: Container, plan: HealthPlan, signal: AbortSignal): Promise<HealthcheckResult> {
    const { clock, probe } = this.#options
    const Start = isoTime(clock.nowMs())
    const deadline = new AbortController()
    const timer = clock.after(plan.timeoutMs, () => deadline.abort(new Error('timeout')))
    try {
      const { exitCode, output: printed } = await probe(
        container,
        plan.command,
        AbortSignal.any([signal, deadline.signal]),
      )
      // The output is stored with the container, and shown by `inspect`.
      const output = maskVariables(printed, container.secretEnv)
      const End = isoTime(clock.nowMs())
      if (!deadline.signal.aborted) return { Start, End, ExitCode: exitCode, Output: output }
      const late = `Health check exceeded timeout (${plan.timeoutMs / 1000}s)`
      return { Start, End, ExitCode: -1, Output: output === '' ? late : `${late}: ${output}` }
    } catch (error) {
      return { Start, End: isoTime(clock.nowMs()), ExitCode: -1, Output: messageOf(error) }
    } finally {
      timer.cancel()
    }
  }

  async #record(
    container: Container,
    result: HealthcheckResult,
    plan: HealthPlan,
    sinceStartMs: number,
  ): Promise<void> {
    await container.lock.run(async () => {
      if (container.state.status !== 'running') return
      const before = container.state.health ?? STARTING
      const health = stepHealth(before, result, plan, sinceStartMs)
      await container.observe({ state: { ...container.state, health } })
      if (health.Status !== before.Status) this.#options.publish(container, `health_status: ${health.Status}`)
    })
  }
}
