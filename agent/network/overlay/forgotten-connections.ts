/**
 * Deletes connections to removed backends in the background. The kernel scans the whole conntrack table for each
 * request, so addresses from several changes are combined (D-957).
 */
export class ForgottenConnections {
  readonly #deleteConnections: (tcp: ReadonlySet<string>, udp: ReadonlySet<string>) => Promise<void>
  #tcp = new Set<string>()
  #udp = new Set<string>()
  #work: Promise<void> | undefined

  constructor(deleteConnections: (tcp: ReadonlySet<string>, udp: ReadonlySet<string>) => Promise<void>) {
    this.#deleteConnections = deleteConnections
  }

  add({ tcp, udp }: { readonly tcp: Iterable<string>; readonly udp: Iterable<string> }): void {
    for (const ip of tcp) this.#tcp.add(ip)
    for (const ip of udp) this.#udp.add(ip)
    if (this.#tcp.size + this.#udp.size > 0) this.#work ??= this.#run()
  }

  /** Resolves when no deletion is in progress. */
  async settled(): Promise<void> {
    await this.#work
  }

  async #run(): Promise<void> {
    try {
      while (this.#tcp.size + this.#udp.size > 0) {
        const [tcp, udp] = [this.#tcp, this.#udp]
        this.#tcp = new Set()
        this.#udp = new Set()
        await this.#deleteConnections(tcp, udp)
      }
    } catch {
      // Entries also expire by themselves, so a failure must not fail the table's change.
    } finally {
      this.#work = undefined
    }
  }
}
