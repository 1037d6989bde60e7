import { bytesOfName, isText } from './file-name.ts'

/** A tar entry to write. Names and link targets as nameOf() returns them. */
export interface TarMember {
  readonly name: string
  readonly type: keyof typeof TYPE_FLAGS
  readonly mode: number
  readonly uid: number
  readonly gid: number
  readonly size: number
  readonly mtimeSeconds: number
  /** What follows the second. It takes an extended header. */
  readonly mtimeNanos?: number
  readonly linkName?: string
  readonly device?: { readonly major: number; readonly minor: number }
  /** Extended attributes; their values may be binary. */
  readonly attributes?: ReadonlyMap<string, Buffer>
}

const BLOCK = 512
/** The rest of a header, the prefix of the name, stays empty. */
const USED_BYTES = 345
const DIGIT_ZERO = 48
const NO_PADDING = Buffer.alloc(0)
const TYPE_FLAGS = {
  file: '0',
  link: '1',
  symlink: '2',
  character: '3',
  block: '4',
  directory: '5',
  fifo: '6',
  extended: 'x',
} as const
const NAME_MAX = 100
/** Limits of the seven and eleven octal digits of the header. */
const ID_MAX = 0o7777777
const SIZE_MAX = 0o77777777777
export const TAR_END = Buffer.alloc(2 * BLOCK)

/**
 * Header blocks of a tar entry in POSIX.1-2001 format, with an extended (pax) header if the fixed fields are too small.
 */
export function tarHeader(member: TarMember): Buffer {
  const name = bytesOfName(member.name)
  const link = bytesOfName(member.linkName ?? '')
  const records: Buffer[] = []
  const record = (key: string, value: Buffer | string): void => {
    records.push(paxRecord(key, Buffer.from(value as string)))
  }
  if (needsRecord(name)) record('path', name)
  if (needsRecord(link)) record('linkpath', link)
  if (member.uid > ID_MAX) record('uid', String(member.uid))
  if (member.gid > ID_MAX) record('gid', String(member.gid))
  if (member.size > SIZE_MAX) record('size', String(member.size))
  const { mtimeSeconds, mtimeNanos = 0 } = member
  if (mtimeSeconds > SIZE_MAX || mtimeSeconds < 0 || mtimeNanos > 0) record('mtime', timeText(mtimeSeconds, mtimeNanos))
  for (const [key, value] of member.attributes ?? []) records.push(paxRecord(`SCHILY.xattr.${key}`, value))
  const plain = block(member, name, link)
  if (records.length === 0) return plain
  const body = Buffer.concat(records)
  const extended = block(
    { name: '', type: 'extended', mode: 0o644, uid: 0, gid: 0, size: body.length, mtimeSeconds: member.mtimeSeconds },
    Buffer.from('PaxHeaders.0/entry'),
    Buffer.alloc(0),
  )
  return Buffer.concat([extended, body, tarPadding(body.length), plain])
}

/** A decimal number of seconds. */
function timeText(seconds: number, nanos: number): string {
  if (nanos === 0) return String(seconds)
  const [whole, fraction] = seconds < 0 ? [`-${-seconds - 1}`, 1e9 - nanos] : [seconds, nanos]
  return `${whole}.${String(fraction).padStart(9, '0')}`
}

/** Padding after contents of this size. */
export function tarPadding(size: number): Buffer {
  return size % BLOCK === 0 ? NO_PADDING : Buffer.alloc(BLOCK - (size % BLOCK))
}

function block(member: TarMember, name: Buffer, link: Buffer): Buffer {
  // From the pool: a buffer of its own costs more than the rest of a header.
  const out = Buffer.allocUnsafe(BLOCK).fill(0)
  name.copy(out, 0, 0, NAME_MAX)
  octal(out, 100, 8, member.mode & 0o7777)
  octal(out, 108, 8, Math.min(member.uid, ID_MAX))
  octal(out, 116, 8, Math.min(member.gid, ID_MAX))
  octal(out, 124, 12, Math.min(member.size, SIZE_MAX))
  octal(out, 136, 12, Math.min(Math.max(member.mtimeSeconds, 0), SIZE_MAX))
  out.write(TYPE_FLAGS[member.type], 156)
  link.copy(out, 157, 0, NAME_MAX)
  out.write('ustar\0', 257)
  out.write('00', 263)
  octal(out, 329, 8, member.device?.major ?? 0)
  octal(out, 337, 8, member.device?.minor ?? 0)
  out.fill(' ', 148, 156)
  let sum = 0
  for (let at = 0; at < USED_BYTES; at++) sum += out[at] ?? 0
  octal(out, 148, 7, sum)
  return out
}

/** Digits and a zero byte. */
function octal(out: Buffer, at: number, width: number, value: number): void {
  let rest = Math.floor(value)
  for (let digit = at + width - 2; digit >= at; digit--) {
    out[digit] = DIGIT_ZERO + (rest % 8)
    rest = Math.floor(rest / 8)
  }
  out[at + width - 1] = 0
}

/** A pax record, "25 key=value\n". The number includes its own digits. */
function paxRecord(key: string, value: Buffer): Buffer {
  const rest = Buffer.concat([Buffer.from(` ${key}=`), value, Buffer.from('\n')])
  let length = rest.length + 1
  while (length !== rest.length + String(length).length) length = rest.length + String(length).length
  return Buffer.concat([Buffer.from(String(length)), rest])
}

/** Whether a name needs a pax record. Records are UTF-8, so other names stay in the fixed field. */
function needsRecord(bytes: Buffer): boolean {
  return bytes.length > NAME_MAX || (bytes.some(byte => byte >= 0x80) && isText(bytes))
}
