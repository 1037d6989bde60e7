import koffi from 'koffi'
import { messageOf, ShoalError } from '../../../src/base/errors.ts'
import { isAtLeast } from '../../../src/base/host-needs.ts'
import { howToInstall } from '../host-programs.ts'
import type { NetnsPath } from '../netns.ts'
import type { Nft, NftObject } from '../nft.ts'
import { LowDescriptors } from './low-descriptors.ts'
import type { NetworkLibc } from './network-libc.ts'
import { watchRules } from './nft-events.ts'
import { ForeignSets } from './nft-foreign-sets.ts'
import { readTables, type KernelTable } from './nft-netlink.ts'

/** nftables/libnftables.h: NFT_CTX_OUTPUT_JSON, _TERSE */
const AS_JSON = (1 << 4) | (1 << 11)
/** Earlier versions use freed memory when they print a table with one flag as JSON, which can abort the daemon. */
const PRINTS_FLAGS_SINCE = '1.1.0'
const PRINTS_TABLES = /^list (tables|ruleset|table (.+))$/

/**
 * nftables through libnftables.so.1 (package libnftables1). Each call has a context of its own, which stays in the
 * namespace in which it was created, on any thread. Adding rules takes 0.3 ms, but deleting waits some 10 ms for the
 * kernel: hence the other thread. Calls run one at a time, because the library is not documented as thread-safe.
 */
export class LinuxNft implements Nft {
  readonly #libc: NetworkLibc
  readonly #foreignSets: ForeignSets
  readonly #new: (flags: number) => unknown
  /** The library waits for its socket with select(2). */
  readonly #descriptors = new LowDescriptors()
  readonly #free: { (context: unknown): void; async(context: unknown, done: (error: Error | null) => void): void }
  readonly #run: { async(context: unknown, commands: string, done: (error: Error | null, code: number) => void): void }
  readonly #setOutput: (context: unknown, flags: number) => void
  readonly #bufferOutput: (context: unknown) => number
  readonly #bufferError: (context: unknown) => number
  readonly #output: (context: unknown) => string | null
  readonly #error: (context: unknown) => string | null
  #last: Promise<unknown> = Promise.resolve()
  #metainfo: NftObject['metainfo']

  constructor(libc: NetworkLibc) {
    this.#libc = libc
    this.#foreignSets = new ForeignSets(libc)
    const library = loadLibrary()
    this.#new = library.func('void *nft_ctx_new(uint32_t)')
    this.#free = library.func('void nft_ctx_free(void *)')
    this.#run = library.func('int nft_run_cmd_from_buffer(void *, const char *)')
    this.#setOutput = library.func('void nft_ctx_output_set_flags(void *, unsigned int)')
    this.#bufferOutput = library.func('int nft_ctx_buffer_output(void *)')
    this.#bufferError = library.func('int nft_ctx_buffer_error(void *)')
    this.#output = library.func('const char *nft_ctx_get_output_buffer(void *)')
    this.#error = library.func('const char *nft_ctx_get_error_buffer(void *)')
  }

  run(netns: NetnsPath, commands: string): Promise<string> {
    return this.#inTurn(netns, commands, 0)
  }

  async list(netns: NetnsPath, command: string): Promise<readonly NftObject[]> {
    const [, subject, only] = PRINTS_TABLES.exec(command.trim()) ?? []
    if (subject === undefined) return this.#listAsJson(netns, command)
    const metainfo = (this.#metainfo ??= (await this.#listAsJson(netns, 'list chains\n'))[0]?.metainfo)
    if (metainfo === undefined || isAtLeast(metainfo.version, PRINTS_FLAGS_SINCE))
      return this.#listAsJson(netns, command)
    // The tables must show the effect of earlier calls.
    await this.#last
    const tables = readTables(this.#libc, netns).filter(
      ({ family, name }) => only === undefined || only === `${family} ${name}`,
    )
    if (subject === 'tables') return [{ metainfo }, ...tables.map(table => ({ table }))]
    if (!tables.some(({ hasFlags }) => hasFlags)) return this.#listAsJson(netns, command)
    const parts = await Promise.all(tables.map(async table => this.#listTable(netns, table)))
    return [{ metainfo }, ...parts.flat().filter(object => object.metainfo === undefined)]
  }

  watch(changed: () => void): Disposable {
    return watchRules(this.#libc, changed)
  }

  /** Lists a table with flags chain by chain. The commands are JSON, in which other programs' names need no quoting. */
  async #listTable(netns: NetnsPath, table: KernelTable): Promise<readonly NftObject[]> {
    const { family, name } = table
    const list = async (what: object): Promise<readonly NftObject[]> =>
      this.#listAsJson(netns, JSON.stringify({ nftables: [{ list: what }] }))
    if (!table.hasFlags) return list({ table: { family, name } })
    const parts: (readonly NftObject[])[] = [[{ table }]]
    for (const { chain } of await this.#listAsJson(netns, `list chains ${family}\n`))
      if (chain?.table === name) parts.push(await list({ chain: { family, table: name, name: chain.name } }))
    return parts.flat()
  }

  async #listAsJson(netns: NetnsPath, command: string): Promise<readonly NftObject[]> {
    const text = await this.#inTurn(netns, command, AS_JSON)
    return text === '' ? [] : (JSON.parse(text) as { readonly nftables: readonly NftObject[] }).nftables
  }

  #inTurn(netns: NetnsPath, commands: string, flags: number): Promise<string> {
    const opened = this.#last.then(() => this.#foreignSets.check(netns)).then(() => this.#open(netns, flags))
    const result = opened.then(async context => this.#runIn(context, commands))
    // Freeing the context blocks until the kernel has freed the old rules. The caller does not wait for that: the new
    // rules already apply.
    this.#last = Promise.allSettled([opened, result]).then(async ([context]) => {
      if (context.status !== 'fulfilled') return
      if (!this.#descriptors.areScarce)
        return new Promise<void>(resolve => this.#free.async(context.value, () => resolve()))
      // On this thread, so that no connection takes the low descriptor meanwhile.
      this.#free(context.value)
      this.#descriptors.refill()
    })
    return result
  }

  #open(netns: NetnsPath, flags: number): unknown {
    const context = this.#libc.inside(netns, () => this.#newWithSpare())
    if (context === null)
      throw new ShoalError('internal', 'nft-failed', 'libnftables gave no context: is CAP_NET_ADMIN there?')
    this.#setOutput(context, flags)
    this.#bufferOutput(context)
    this.#bufferError(context)
    return context
  }

  /** Always with a spare: a low descriptor that is free now may be the only one, and be taken first. */
  #newWithSpare(): unknown {
    this.#descriptors.release()
    const context = this.#new(0)
    if (this.#descriptors.refill() || context === null) return context
    this.#free(context)
    throw new ShoalError('internal', 'nft-failed', 'libnftables needs a file descriptor below 1024, and none is free')
  }

  async #runIn(context: unknown, commands: string): Promise<string> {
    const code = await new Promise<number>((resolve, reject) =>
      this.#run.async(context, commands, (error, result) => (error === null ? resolve(result) : reject(error))),
    )
    if (code !== 0)
      throw new ShoalError(
        'internal',
        'nft-failed',
        `nftables refused a change: ${this.#error(context)?.trim() ?? 'no reason given'}`,
      )
    return this.#output(context) ?? ''
  }
}

function loadLibrary(): ReturnType<typeof koffi.load> {
  try {
    return koffi.load('libnftables.so.1')
  } catch (cause) {
    const message = `libnftables cannot be loaded (${messageOf(cause)}): ${howToInstall('libnftables')}`
    throw new ShoalError('failed-precondition', 'host-unfit', message, { cause })
  }
}
