import type { NetnsPath } from './netns.ts'

/** nftables of one namespace, in nft's own language. */
export interface Nft {
  /**
   * Runs commands as one transaction, after those of earlier calls. Returns the output of `list` commands.
   * @throws `nft-failed` (internal), `nft-incompatible` (failed-precondition)
   */
  run(netns: NetnsPath, commands: string): Promise<string>
  /**
   * Output of a `list` command as in libnftables-json(5), without elements of sets.
   * @throws `nft-failed` (internal), `nft-incompatible` (failed-precondition)
   */
  list(netns: NetnsPath, command: string): Promise<readonly NftObject[]>
  /**
   * Calls back when another process changes rules in the daemon's own namespace. Does not keep the process alive.
   * @throws `socket-failed` (internal) on a kernel without nftables
   */
  watch(changed: () => void): Disposable
}

/** An object of a ruleset. Exactly one member is set, or none for other kinds. */
export interface NftObject {
  /** The first object of each list, with the library's version. */
  readonly metainfo?: { readonly version: string }
  /** The kernel gives each new table another handle. */
  readonly table?: { readonly family: string; readonly name: string; readonly handle?: number }
  readonly chain?: NftChain
  readonly rule?: NftRule
}

/** Base chains have a hook, a type and a policy. */
export interface NftChain {
  readonly family: string
  readonly table: string
  readonly name: string
  readonly type?: string
  readonly hook?: string
  readonly policy?: string
}

export interface NftRule {
  readonly family: string
  readonly table: string
  readonly chain: string
  readonly handle: number
  /** Statements, each with one member that names its kind. */
  readonly expr: readonly Readonly<Record<string, unknown>>[]
}
