import { deflateSync, gzipSync } from 'node:zlib'
import { createSha256 } from '../../../src/system/sha256.ts'
import type { GelfPlan } from './gelf-options.ts'
import { connectionSink, LogConnection, openUdp } from './log-connection.ts'
import type { LogMessage, LogSink } from './log-sink.ts'

const ID_LENGTH = 8
/** Terminates a message over TCP. */
const END = Buffer.alloc(1)

const INFO = 6
const ERROR = 3
/** Maximum datagram size, which fits into an Ethernet frame; the same as in Graylog's library. */
const DATAGRAM_BYTES = 1420
const CHUNK_HEAD = 12
const CHUNK_MAGIC = Buffer.from([0x1e, 0x0f])

/** @throws `log-send-failed` (unavailable) */
export async function openGelf(plan: GelfPlan, hostname: string): Promise<LogSink> {
  if (plan.kind === 'udp') return openUdp(plan, datagramsOf(plan, hostname))
  const { host, port } = plan
  return connectionSink(await LogConnection.open({ kind: 'tcp', host, port }), message => {
    const text = formatGelf(plan, hostname, message)
    return text === undefined ? undefined : Buffer.concat([text, END])
  })
}

function datagramsOf(plan: GelfPlan, hostname: string): (message: LogMessage) => readonly Buffer[] {
  let count = 0
  return message => {
    const text = formatGelf(plan, hostname, message)
    if (text === undefined) return []
    const id = createSha256().update(`${hostname} ${message.atNs} ${count++} `).update(text).digest()
    return gelfDatagrams(compress(plan, text), id.subarray(0, ID_LENGTH))
  }
}

function compress({ compression, level }: GelfPlan, text: Buffer): Buffer {
  switch (compression) {
    case 'gzip':
      return gzipSync(text, { level })
    case 'zlib':
      return deflateSync(text, { level })
    case 'none':
      return text
  }
}

/** A GELF 1.1 message with dockerd's fields. Undefined for an empty line, which GELF does not allow. */
export function formatGelf(plan: GelfPlan, host: string, { stream, atNs, line }: LogMessage): Buffer | undefined {
  if (line.length === 0) return undefined
  return Buffer.from(
    JSON.stringify({
      version: '1.1',
      host,
      short_message: line.toString(),
      timestamp: Number(atNs / 1_000_000n) / 1000,
      level: stream === 2 ? ERROR : INFO,
      ...plan.fields,
    }),
  )
}

/** Splits a message into datagrams. `id`: 8 bytes, unique among the messages of the last seconds. */
export function gelfDatagrams(message: Buffer, id: Buffer): readonly Buffer[] {
  if (message.length <= DATAGRAM_BYTES) return [message]
  const room = DATAGRAM_BYTES - CHUNK_HEAD
  const count = Math.ceil(message.length / room)
  return Array.from({ length: count }, (_, index) =>
    Buffer.concat([CHUNK_MAGIC, id, Buffer.from([index, count]), message.subarray(index * room, (index + 1) * room)]),
  )
}
