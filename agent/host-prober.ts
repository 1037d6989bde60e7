import type { HostProbe } from '../src/api/generated/dispatcher.ts'
import type { Clock } from '../src/base/clock.ts'

/**
 * Whether a node's host answers on an overlay network, as it does without its daemon, but not after a boot.
 * @param nodeId absent: any other node
 * @returns undefined if this host shares no network with it
 */
export type ProbeHost = (nodeId?: string) => Promise<boolean | undefined>

/** Probes hosts for the leader between two heartbeats, so that a silent host delays none. */
export class HostProber {
  readonly #probe: ProbeHost | undefined
  readonly #clock: Clock
  readonly #running = new Set<string>()
  readonly #results: { readonly nodeId: string; readonly isAnswered: boolean; readonly sentAtMs: number }[] = []

  constructor(probe: ProbeHost | undefined, clock: Clock) {
    this.#probe = probe
    this.#clock = clock
  }

  start(nodeIds: readonly string[]): void {
    for (const nodeId of nodeIds) if (!this.#running.has(nodeId)) void this.#run(nodeId)
  }

  /** The probes that have ended since the last call. */
  take(): readonly HostProbe[] {
    return this.#results
      .splice(0)
      .map(({ sentAtMs, ...result }) => ({ ...result, ageMs: Math.round(this.#clock.monotonicMs() - sentAtMs) }))
  }

  async #run(nodeId: string): Promise<void> {
    const sentAtMs = this.#clock.monotonicMs()
    this.#running.add(nodeId)
    const isAnswered = await this.#probe?.(nodeId)
    this.#running.delete(nodeId)
    if (isAnswered !== undefined) this.#results.push({ nodeId, isAnswered, sentAtMs })
  }
}
