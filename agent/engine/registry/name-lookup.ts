import { ADDRCONFIG, lookup as systemLookup, type LookupAddress } from 'node:dns'
import type { LookupFunction } from 'node:net'
import { abortable } from '../../../src/base/async/abort.ts'
import { Mutex } from '../../../src/base/async/mutex.ts'

/**
 * Resolves names with the host's resolver, one at a time. A query to a dead name server blocks a thread for half a
 * minute, and libuv's four threads also serve all file access of the daemon (D-301).
 */
export class NameLookup {
  readonly #asking = new Mutex()
  readonly #ask: (name: string) => Promise<readonly LookupAddress[]>

  constructor(ask: (name: string) => Promise<readonly LookupAddress[]> = askSystem) {
    this.#ask = ask
  }

  /** Empty when the name does not exist. */
  async addresses(name: string, signal?: AbortSignal): Promise<readonly string[]> {
    try {
      return (await this.all(name, signal)).map(({ address }) => address)
    } catch {
      signal?.throwIfAborted()
      return []
    }
  }

  async all(name: string, signal?: AbortSignal): Promise<readonly LookupAddress[]> {
    return abortable(
      this.#asking.run(async () => (signal?.aborted === true ? [] : this.#ask(name))),
      signal,
    )
  }

  /** The lookup function for net.connect. */
  readonly forSockets: LookupFunction = (name, options, callback) => {
    this.all(name).then(
      found => {
        const usable =
          options.family === 4 || options.family === 6 ? found.filter(({ family }) => family === options.family) : found
        const [first] = usable
        if (first === undefined)
          callback(
            Object.assign(new Error(`getaddrinfo ENOTFOUND ${name}`), { code: 'ENOTFOUND', hostname: name }),
            '',
            0,
          )
        else if (options.all === true) callback(null, [...usable])
        else callback(null, first.address, first.family)
      },
      (error: unknown) => {
        callback(error as NodeJS.ErrnoException, '', 0)
      },
    )
  }
}

/** Returns only addresses of families that this host has, apart from loopback (AI_ADDRCONFIG). */
function askSystem(name: string): Promise<readonly LookupAddress[]> {
  return new Promise((resolve, reject) => {
    systemLookup(name, { all: true, hints: name === 'localhost' ? 0 : ADDRCONFIG }, (error, found) => {
      if (error === null) resolve(found)
      else reject(error)
    })
  })
}
