import type { WeightedPeer } from '../src/api/generated/dispatcher.ts'
import type { Random } from '../src/base/random.ts'

/** Weight of one result in a manager's average, which ages the older ones. */
const OBSERVATION = 10
const SMOOTHING = 0.5

/**
 * Known managers, weighted by past success. pick() is random and prefers reliable ones, but tries each other manager
 * before it repeats one.
 */
export class ManagerList {
  readonly #random: Random
  readonly #weights = new Map<string, number>()
  /** Managers that failed since the last success. */
  readonly #tried = new Set<string>()

  constructor(options: { readonly random: Random; readonly addresses: readonly string[] }) {
    this.#random = options.random
    for (const address of options.addresses) this.#weights.set(address, 0)
  }

  get addresses(): readonly string[] {
    return [...this.#weights.keys()]
  }

  /** Replaces the list by one from a manager; weights of known managers stay. An empty list is ignored. */
  replace(peers: readonly WeightedPeer[]): void {
    const addresses = peers.map(peer => peer.addr).filter(addr => addr !== '')
    if (addresses.length === 0) return
    for (const address of addresses) if (!this.#weights.has(address)) this.#weights.set(address, 0)
    for (const address of this.#weights.keys()) if (!addresses.includes(address)) this.#weights.delete(address)
  }

  observe(address: string, experience: 'good' | 'bad'): void {
    const weight = this.#weights.get(address)
    if (weight === undefined) return
    const value = experience === 'good' ? OBSERVATION : -OBSERVATION
    this.#weights.set(address, weight + SMOOTHING * (value - weight))
    if (experience === 'good') this.#tried.clear()
    else this.#tried.add(address)
  }

  /** The next manager to try; undefined if none is known. */
  pick(): string | undefined {
    // Once every manager has been tried, all of them may be tried again.
    if (this.addresses.every(address => this.#tried.has(address))) this.#tried.clear()
    const chances = [...this.#weights]
      .filter(([address]) => !this.#tried.has(address))
      .map(([address, weight]) => ({ address, chance: weight + OBSERVATION + 1 }))
    let at = this.#random.next() * chances.reduce((sum, { chance }) => sum + chance, 0)
    for (const { address, chance } of chances) {
      at -= chance
      if (at < 0) return address
    }
    return chances.at(-1)?.address
  }
}
