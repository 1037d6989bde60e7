import { sha256Hex } from '../../../src/system/sha256.ts'
import { formatTime } from './format-time.ts'
import type { LinePart, LogMessage } from './log-sink.ts'

const INFO = '6'
const ERROR = '3'

/** An entry in the journal's native protocol (systemd's JOURNAL_NATIVE_PROTOCOL.md), with dockerd's fields. */
export function formatJournalEntry(fields: Readonly<Record<string, string>>, message: LogMessage): Buffer {
  const own = {
    PRIORITY: message.stream === 2 ? ERROR : INFO,
    SYSLOG_TIMESTAMP: formatTime(message.atNs),
    ...(message.part === undefined ? {} : partFields(message.part)),
  }
  const parts = Object.entries({ ...fields, ...own })
    .filter(([name]) => name !== '')
    .map(([name, value]) => field(name, Buffer.from(value)))
  return Buffer.concat([field('MESSAGE', message.line), ...parts])
}

/** Numbers the entries of one run of a container: log viewers find the latest run by its epoch. */
export class JournalSequence {
  readonly #epoch: string
  #count = 0

  /** @param run differs from that of all other runs */
  constructor(run: string) {
    this.#epoch = sha256Hex(run)
  }

  next(): Readonly<Record<string, string>> {
    return { CONTAINER_LOG_EPOCH: this.#epoch, CONTAINER_LOG_ORDINAL: String(++this.#count) }
  }
}

function partFields({ id, ordinal, isLast }: LinePart): Readonly<Record<string, string>> {
  return {
    CONTAINER_PARTIAL_ID: id,
    CONTAINER_PARTIAL_ORDINAL: String(ordinal),
    CONTAINER_PARTIAL_LAST: String(isLast),
    ...(isLast ? {} : { CONTAINER_PARTIAL_MESSAGE: 'true' }),
  }
}

/** A value with a line feed is preceded by its length. */
function field(name: string, value: Buffer): Buffer {
  if (!value.includes(10)) return Buffer.concat([Buffer.from(`${name}=`), value, Buffer.from('\n')])
  const length = Buffer.alloc(8)
  length.writeBigUInt64LE(BigInt(value.length))
  return Buffer.concat([Buffer.from(`${name}\n`), length, value, Buffer.from('\n')])
}
