import { promises as dns, type LookupAddress } from 'node:dns'
import { isIP } from 'node:net'
import { abortable } from '../../../src/base/async/abort.ts'
import type { Clock } from '../../../src/base/clock.ts'
import { ShoalError } from '../../../src/base/errors.ts'
import { splitMountOptions } from '../../kernel/mount-options.ts'
import type { VolumeOptions } from './volume-driver.ts'

/** A folder on a file server, as the options of a local volume name it. */
export interface FileShare {
  readonly protocol: 'nfs' | 'cifs'
  /** Name or address; empty when the options have none. */
  readonly server: string
  /** The export, or the share with a path in it. */
  readonly folder: string
}

const PROTOCOLS: ReadonlyMap<string, FileShare['protocol']> = new Map([
  ['nfs', 'nfs'],
  ['nfs4', 'nfs'],
  ['cifs', 'cifs'],
  ['smb3', 'cifs'],
])
/** "[server]:/export" and "//server/share". */
const DEVICES = { nfs: /^(\[[^\]]*\]|[^:/]*):(.*)$/s, cifs: /^(?:\/\/|\\\\)([^/\\]*)[/\\]?(.*)$/s }
const ADDRESS_OPTION = /^(addr|ip)=(.*)$/s
export const LOOKUP_MS = 10_000

/** Undefined for a volume of another type. */
export function fileShareOf({ type = '', device = '', o = '' }: VolumeOptions): FileShare | undefined {
  const protocol = PROTOCOLS.get(type)
  if (protocol === undefined) return undefined
  const [, host = '', folder = device] = DEVICES[protocol].exec(device) ?? []
  const given = splitMountOptions(o).flatMap(word => ADDRESS_OPTION.exec(word)?.[2] ?? [])
  return { protocol, server: (given.at(-1) ?? host).replace(/^\[(.*)\]$/, '$1'), folder }
}

/** "NFS export /srv/data on nas", for messages. */
export function shareText({ protocol, server, folder }: FileShare): string {
  return `${protocol === 'nfs' ? 'NFS export' : 'SMB share'} ${folder}${server === '' ? '' : ` on ${server}`}`
}

/**
 * The mount options with the server's address in `addr`: the kernel resolves no names.
 * @throws `volume-address` (unavailable)
 */
export async function withAddress(
  share: FileShare,
  options: string,
  deps: { readonly names: ServerNames; readonly clock: Clock },
): Promise<string> {
  if (share.server === '') return options
  const address = isIP(share.server) === 0 ? await lookUp(share, deps.names, deps.clock) : share.server
  const words = splitMountOptions(options)
  if (!words.some(word => ADDRESS_OPTION.test(word))) return [...words, `addr=${address}`].join(',')
  return words.map(word => word.replace(ADDRESS_OPTION, `$1=${address}`)).join(',')
}

/** Prefers IPv4, as dockerd does. */
async function lookUp(share: FileShare, names: ServerNames, clock: Clock): Promise<string> {
  const timeout = new AbortController()
  const timer = clock.after(LOOKUP_MS, () => timeout.abort(new Error('timeout')))
  const found = await names.all(share.server, timeout.signal).catch(() => [])
  timer.cancel()
  const address = (found.find(({ family }) => family === 4) ?? found[0])?.address
  if (address !== undefined) return address
  const reason = timeout.signal.aborted ? `no answer within ${LOOKUP_MS / 1000} s` : 'no such host'
  const advice = timeout.signal.aborted
    ? 'check the name servers of this host'
    : 'the host resolves this name, so names of services do not work; check it'
  throw new ShoalError(
    'unavailable',
    'volume-address',
    `error resolving passed in network volume address: lookup ${share.server}: ${reason} (${shareText(share)}: ` +
      `${advice}, or give the server's address)`,
  )
}

type Lookup = (name: string) => Promise<readonly LookupAddress[]>

/**
 * Resolves names of file servers with the host's resolver. Concurrent lookups of one name share a query, so that a name
 * that hangs cannot block the others: libuv gives lookups at most half of its threads.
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
