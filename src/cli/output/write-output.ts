import type { Writable } from 'node:stream'

/** Writes with backpressure, so that output for a slow reader does not pile up in memory. */
export async function writeOutput(to: Writable, data: string | Uint8Array): Promise<void> {
  if (!to.write(data)) await new Promise<void>(resolve => to.once('drain', resolve))
}
