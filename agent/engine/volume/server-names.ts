import { promises as dns, type LookupAddress } from 'node:dns'
import { abortable } from '../../../src/base/async/abort.ts'

type Lookup = (name: string) => Promise<readonly LookupAddress[]>

/**
 * Resolves names of file servers with the host's resolver. Volumes of one server share a query, and a query that hangs
 * does not queue those for other servers. libuv gives lookups at most half of its threads.
 */
export class ServerNames {
  readonly #lookup: Lookup
  readonly #pending = new Map<string, Promise<readonly LookupAddress[]>>()

  constructor(lookup: Lookup = name => dns.lookup(name, { all: true })) {
    this.#lookup = lookup
  }

  all(name: string, signal: AbortSignal): Promise<readonly LookupAddress[]> {
    const query = this.#pending.get(name) ?? this.#lookup(name).finally(() => this.#pending.delete(name))
    this.#pending.set(name, query)
    return abortable(query, signal)
  }
}
