import { deflateSync, gzipSync } from 'node:zlib'
import { createSha256 } from '../../../src/system/sha256.ts'
import { formatGelf, gelfDatagrams } from './gelf-message.ts'
import type { GelfPlan } from './gelf-options.ts'
import { connectionSink, LogConnection } from './log-connection.ts'
import type { LogMessage, LogSink } from './log-sink.ts'
import { openUdp } from './udp-sink.ts'

const ID_LENGTH = 8
/** Terminates a message over TCP. */
const END = Buffer.alloc(1)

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
