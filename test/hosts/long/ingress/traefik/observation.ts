import { sha256Hex } from '../../../../../src/system/sha256.ts'

/**
 * What was seen of one request through one proxy, by aspect: `task.path`, `task.header.cookie`, `decider.method`,
 * `client.status`. Names of headers are in lower case, and a repeated header has a line for each value.
 */
export type Observation = Map<string, string>

/** Tells the recorder which exchange a request belongs to. It is not compared. */
export const EXCHANGE_HEADER = 'x-exchange'

/** @param raw names and values in turn */
export function noteHeaders(seen: Observation, prefix: string, raw: readonly string[]): void {
  const values = new Map<string, readonly string[]>()
  for (let at = 0; at < raw.length; at += 2) {
    const name = raw[at]?.toLowerCase() ?? ''
    // The key of a WebSocket is random, and the library checks the answer to it.
    if (name === EXCHANGE_HEADER || /^(:|sec-websocket-(key|accept)$)/.test(name)) continue
    values.set(name, [...(values.get(name) ?? []), raw[at + 1] ?? ''])
  }
  for (const [name, list] of values) seen.set(`${prefix}.${name}`, list.join('\n'))
}

export const summary = (body: Buffer): string => `${body.length} bytes ${sha256Hex(body).slice(0, 12)}`
