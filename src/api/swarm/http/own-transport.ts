import { parseDurationWithDaysNs } from '../../../base/duration.ts'
import { NS_PER_MS } from '../defaults.ts'
import type { HttpRoute, HttpTransport } from './http-route.ts'
import {
  badLabelText,
  badValue,
  isAddress,
  readHost,
  readSecretName,
  readSwitch,
  switchOf,
  type Label,
} from './http-values.ts'

/** HAProxy counts milliseconds in 31 bits. */
const TIMEOUT_DAYS_MAX = 24
export const TIMEOUT_MAX_MS = TIMEOUT_DAYS_MAX * 86_400_000
const TIMEOUT_MIN_MS = 1_000

export const TRANSPORT_NAMES = ['timeout', 'websocket-timeout', 'retry', 'server-name', 'verify'] as const

type Read = <T>(name: (typeof TRANSPORT_NAMES)[number], reader: (label: Label) => T) => T | undefined

/**
 * Reads the labels that configure the proxy's connection to a task.
 * @param protocolLabel what sets the protocol, for messages
 */
export function readOwnTransport(
  read: Read,
  protocol: HttpRoute['protocol'],
  protocolLabel = 'shoal.http.protocol',
): { readonly transport?: HttpTransport } {
  const all: HttpTransport = {
    timeoutMs: read('timeout', readTimeout),
    tunnelTimeoutMs: read('websocket-timeout', readTimeout),
    retry: read('retry', readSwitch),
    serverName: read('server-name', label => readServerName(label, protocol, protocolLabel)),
    verify: read(
      'verify',
      label =>
        switchOf(label) ?? { secret: readSecretName(label, 'true, false, or secret:NAME with an authority in PEM') },
    ),
  }
  const given = Object.entries(all).filter(([, value]) => value !== undefined)
  return given.length === 0 ? {} : { transport: Object.fromEntries(given) }
}

/** In milliseconds. @throws ShoalError `invalid-spec` */
export function readTimeout(label: Label): number {
  const ms = Math.round((parseDurationWithDaysNs(label.value.trim()) ?? 0) / NS_PER_MS)
  if (ms < TIMEOUT_MIN_MS || ms > TIMEOUT_MAX_MS)
    throw badValue(label, `a duration from 1s to ${TIMEOUT_DAYS_MAX}d, such as 90s or 2h`)
  return ms
}

function readServerName(label: Label, protocol: HttpRoute['protocol'], protocolLabel: string): string {
  if (protocol !== 'https') throw badLabelText(label, `it is for tasks that speak TLS; add ${protocolLabel}=https`)
  const name = readHost(label, label.value.trim())
  if (name.startsWith('*') || isAddress(name)) throw badValue(label, 'a host name such as app.internal')
  return name
}
