import type { Fence } from '../../../../src/features/volumes/node/leases.ts'
import type { Timer } from '../../../../src/base/clock.ts'
import type { Host } from '../host.ts'
import type { World } from '../world.ts'

/** The watchdog looks once a second. */
const LATE_MS = 1_000

/** Stands for lease-watchdog.sh: it runs on while the daemon is dead or frozen. */
export class SimFence implements Fence {
  readonly #world: World
  readonly #host: Host
  readonly #timers = new Map<string, Timer>()

  constructor(world: World, host: Host) {
    this.#world = world
    this.#host = host
  }

  uptimeSeconds(): number {
    return this.#world.nowMs / 1000
  }

  containerIds(): readonly string[] {
    return [...this.#timers.keys()]
  }

  has(containerId: string): boolean {
    return this.#timers.has(containerId)
  }

  set(containerId: string, untilSeconds: number): void {
    const { clock, nowMs } = this.#world
    const fence = (): void => {
      const container = this.#host.containers.get(containerId)
      if (container?.state === 'created') this.#timers.set(containerId, clock.after(LATE_MS, fence))
      if (container?.isRunning !== true) return
      this.#world.log(`  ${container.name}: its lease has ended`)
      this.#world.count('volume: a lease ends')
      container.exit(137)
    }
    this.delete(containerId)
    this.#timers.set(containerId, clock.after(untilSeconds * 1000 + LATE_MS - nowMs, fence))
  }

  delete(containerId: string): void {
    this.#timers.get(containerId)?.cancel()
    this.#timers.delete(containerId)
  }

  enforce(): void {
    // The timers run from the moment at which a lease is set.
  }

  report(): void {
    // The timeline has what it did.
  }

  [Symbol.dispose](): void {
    // It belongs to the host.
  }
}
