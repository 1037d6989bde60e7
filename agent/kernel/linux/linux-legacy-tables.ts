import { closeSync, readFileSync } from 'node:fs'
import type { LegacyFilter, LegacyRule, LegacyTables } from '../host-firewalls.ts'
import type { NetworkLibc } from './network-libc.ts'

const SOCK_RAW = 3
const IPPROTO_RAW = 255
const GET_INFO = 64
const GET_ENTRIES = 65
const FORWARD = 2
const NAME_BYTES = 32
const INFO_BYTES = 84
/** Size of the header before the rules, in the answer to GET_ENTRIES. */
const HEAD_BYTES = 40
const INTERFACE_BYTES = 16

/**
 * By IP version: the socket's family and option level, the file that lists table names, and the field offsets and size
 * (`bytes`) of struct ipt_entry or ip6t_entry. Inversion flags follow `flags`.
 */
const LAYOUTS = {
  4: { family: 2, level: 0, names: '/proc/net/ip_tables_names', interfaces: 16, flags: 82, target: 88, bytes: 112 },
  6: {
    family: 10,
    level: 41,
    names: '/proc/net/ip6_tables_names',
    interfaces: 64,
    flags: 131,
    target: 140,
    bytes: 168,
  },
} as const
type Layout = (typeof LAYOUTS)[4 | 6]
/** Set if the rule matches only fragments (IPv4) or only one protocol (IPv6). */
const CONDITION_FLAG = 1
const INVERTED = { from: 1, to: 2 }
/** Verdicts of the standard target: -1 - NF_DROP, -1 - NF_ACCEPT, XT_RETURN. */
const VERDICTS = new Map<number, LegacyRule['verdict']>([
  [-1, 'drop'],
  [-2, 'accept'],
  [-5, 'return'],
])

/**
 * Reads the tables through the interface of iptables-legacy (linux/netfilter_ipv4/ip_tables.h), without the program.
 */
export class LinuxLegacyTables implements LegacyTables {
  readonly #libc: NetworkLibc

  constructor(libc: NetworkLibc) {
    this.#libc = libc
  }

  filter(family: 4 | 6): LegacyFilter | undefined {
    const layout = LAYOUTS[family]
    // A query for a missing table would create it.
    if (!readTableNames(layout.names).includes('filter')) return undefined
    const fd = this.#libc.openSocket(layout.family, SOCK_RAW, IPPROTO_RAW)
    try {
      const info = this.#get(fd, layout.level, GET_INFO, INFO_BYTES)
      const bytes = info?.readUInt32LE(INFO_BYTES - 4) ?? 0
      const entries = this.#get(fd, layout.level, GET_ENTRIES, HEAD_BYTES + bytes, bytes)
      // Another program changed the table in the meantime.
      if (info === undefined || entries === undefined) return undefined
      return parseFilter(entries.subarray(HEAD_BYTES), info.readUInt32LE(NAME_BYTES + 4 + FORWARD * 4), family)
    } finally {
      closeSync(fd)
    }
  }

  #get(fd: number, level: number, option: number, length: number, size = 0): Buffer | undefined {
    const answer = Buffer.alloc(length)
    answer.write('filter')
    answer.writeUInt32LE(size, NAME_BYTES)
    const lengths = Buffer.alloc(4)
    lengths.writeUInt32LE(length)
    return this.#libc.getsockopt(fd, level, option, answer, lengths) === 0 ? answer : undefined
  }
}

/** The file exists only with kernel support, and only root can read it. */
function readTableNames(path: string): readonly string[] {
  try {
    return readFileSync(path, 'utf8').split('\n')
  } catch {
    return []
  }
}

/** @param forward offset of the first rule of the chain FORWARD */
function parseFilter(entries: Buffer, forward: number, family: 4 | 6): LegacyFilter {
  const layout = LAYOUTS[family]
  const offsets: number[] = []
  for (let at = 0; at < entries.length; at += entries.readUInt16LE(at + layout.target + 2)) offsets.push(at)
  const indexByOffset = new Map(offsets.map((offset, index) => [offset, index]))
  return {
    forward: indexByOffset.get(forward) ?? 0,
    rules: offsets.map(offset => ruleOf(entries.subarray(offset), layout, indexByOffset)),
    chains: new Map(
      offsets.flatMap((offset, index) => {
        const name = chainBegunBy(entries.subarray(offset + entries.readUInt16LE(offset + layout.target)))
        return name === undefined ? [] : [[name, index + 1] as const]
      }),
    ),
  }
}

/** A user-defined chain begins after an entry with the target ERROR, whose data is the chain's name. */
function chainBegunBy(target: Buffer): string | undefined {
  const isHead = textOf(target.subarray(2, NAME_BYTES - 1)) === 'ERROR'
  return isHead ? textOf(target.subarray(NAME_BYTES, 2 * NAME_BYTES)) : undefined
}

function ruleOf(entry: Buffer, layout: Layout, indexByOffset: ReadonlyMap<number, number>): LegacyRule {
  const { interfaces, flags, target, bytes } = layout
  const targetAt = entry.readUInt16LE(target)
  const afterInterfaces = interfaces + 4 * INTERFACE_BYTES
  const inverted = entry.readUInt8(flags + 1)
  const interfaceAt = (at: number, flag: number): LegacyRule['from'] => ({
    name: textOf(entry.subarray(at, at + INTERFACE_BYTES)),
    isInverted: (inverted & flag) !== 0,
  })
  return {
    from: interfaceAt(interfaces, INVERTED.from),
    to: interfaceAt(interfaces + INTERFACE_BYTES, INVERTED.to),
    hasOtherConditions:
      targetAt > bytes ||
      entry.subarray(0, interfaces).some(byte => byte !== 0) ||
      entry.subarray(afterInterfaces, flags).some(byte => byte !== 0) ||
      (entry.readUInt8(flags) & CONDITION_FLAG) !== 0,
    verdict: verdictOf(entry.subarray(targetAt), indexByOffset),
  }
}

function verdictOf(target: Buffer, indexByOffset: ReadonlyMap<number, number>): LegacyRule['verdict'] {
  const name = textOf(target.subarray(2, NAME_BYTES - 1))
  if (name === 'REJECT') return 'drop'
  if (name !== '') return 'next'
  const verdict = target.readInt32LE(NAME_BYTES)
  return VERDICTS.get(verdict) ?? indexByOffset.get(verdict) ?? 'next'
}

function textOf(bytes: Buffer): string {
  const end = bytes.indexOf(0)
  return bytes.toString('latin1', 0, end < 0 ? bytes.length : end)
}
