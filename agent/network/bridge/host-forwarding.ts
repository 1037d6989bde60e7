import type { NetworkKernel } from '../../kernel/network-kernel.ts'
import type { RecordFiles } from '../../disk/record-files.ts'

/** Stored until reboot if this daemon, or an earlier one, enabled IP forwarding. */
export interface ForwardingRecord {
  /** Bridges that existed while forwarding was disabled: no other engine uses them. */
  readonly idleBridges: readonly string[]
}

const FORWARDING_SYSCTL = { 4: 'ipv4/ip_forward', 6: 'ipv6/conf/all/forwarding' } as const

/**
 * Enables IP forwarding for containers. A host that did not forward before must not become a router for its neighbours
 * (D-805).
 */
export class HostForwarding {
  readonly #kernel: NetworkKernel
  readonly #files: RecordFiles<ForwardingRecord>
  readonly isAllowed: boolean
  readonly #forwardsOnlyContainers: boolean
  readonly #records: Map<string, ForwardingRecord>

  /**
   * @param options.isAllowed whether the daemon may change the forwarding sysctls
   * @param options.isClosing whether forwarding that the daemon enables is restricted to containers' packets
   */
  constructor(
    kernel: NetworkKernel,
    options: {
      readonly files: RecordFiles<ForwardingRecord>
      readonly isAllowed: boolean
      readonly isClosing: boolean
    },
  ) {
    this.#kernel = kernel
    this.#files = options.files
    this.isAllowed = options.isAllowed
    this.#forwardsOnlyContainers = options.isClosing
    this.#records = options.files.load()
  }

  isOff(family: 4 | 6): boolean {
    return this.#kernel.netns.readSysctl(undefined, FORWARDING_SYSCTL[family]) === '0'
  }

  /** `idleBridges` if the host must forward only containers' packets; otherwise undefined. */
  closedWith(family: 4 | 6): readonly string[] | undefined {
    return this.#forwardsOnlyContainers && this.isAllowed ? this.#records.get(String(family))?.idleBridges : undefined
  }

  /**
   * If forwarding is off, records that the daemon is about to enable it, and which foreign bridges are idle. Call it
   * before writing the firewall rules, and turnOn() after.
   * @param wasOn forwarding was on until just now, so other engines may be using their bridges
   * @returns whether closedWith() has changed
   */
  prepare(family: 4 | 6, ourBridges: readonly string[], wasOn = false): boolean {
    if (!this.isAllowed || !this.isOff(family)) return false
    if (wasOn && this.#records.has(String(family))) return false
    const record = {
      idleBridges: this.#kernel.links
        .list(undefined)
        .filter(({ kind, name }) => kind === 'bridge' && !wasOn && !ourBridges.includes(name))
        .map(({ name }) => name),
    }
    this.#files.write(String(family), record)
    this.#records.set(String(family), record)
    return this.#forwardsOnlyContainers
  }

  /** Disables forwarding again if turnOn() enabled it, unless another engine's bridges have appeared since. */
  turnBack(ourBridges: readonly string[]): void {
    const bridges = this.#kernel.links
      .list(undefined)
      .filter(({ kind, name }) => kind === 'bridge' && !ourBridges.includes(name))
    for (const family of [4, 6] as const) {
      const record = this.#records.get(String(family))
      if (record === undefined || bridges.some(({ name }) => !record.idleBridges.includes(name))) continue
      this.#kernel.netns.writeSysctl(undefined, FORWARDING_SYSCTL[family], '0')
      this.#records.delete(String(family))
      this.#files.remove(String(family))
    }
  }

  turnOn(family: 4 | 6): void {
    if (!this.isAllowed) return
    if (family === 4) this.#kernel.netns.writeSysctl(undefined, FORWARDING_SYSCTL[4], '1')
    else this.#kernel.netns.forwardIpv6(undefined)
  }
}
