import { tlsOptions } from './log-tls.ts'
import type { Kernel } from '../../kernel/kernel.ts'
import { datagramSink } from './datagram-sink.ts'
import { connectionSink, LogConnection, openUdp, type LogServerAddress } from './log-connection.ts'
import type { LogMessage, LogSink } from './log-sink.ts'
import { formatSyslog, type SyslogSender } from './syslog-message.ts'
import type { SyslogPlan } from './syslog-options.ts'

export interface SyslogSinkParts {
  readonly kernel: Kernel
  readonly sender: SyslogSender
  readonly pause: (delayMs: number, signal?: AbortSignal) => Promise<void>
}

/**
 * Connects to the server.
 * @throws `log-send-failed` (unavailable), `invalid-log-option` when a certificate cannot be read
 */
export async function openSyslog(plan: SyslogPlan, parts: SyslogSinkParts): Promise<LogSink> {
  const format = (message: LogMessage): Buffer => formatSyslog(plan, parts.sender, message)
  const { address } = plan
  const byStream = async (server: LogServerAddress): Promise<LogSink> =>
    connectionSink(await LogConnection.open(server), format)
  switch (address.kind) {
    case 'datagram':
      return datagramSink(parts.kernel, address.paths, format, parts.pause, 'Unix syslog delivery error')
    case 'stream':
      return byStream({ kind: 'unix', path: address.paths[0] ?? '' })
    case 'tcp':
      return byStream({ kind: 'tcp', host: address.host, port: address.port })
    case 'tls':
      return byStream({ kind: 'tls', host: address.host, port: address.port, options: await tlsOptions(plan.tls) })
    case 'udp':
      return openUdp(address, message => [format(message)])
  }
}
