import type { Duplex } from 'node:stream'

/** Joins two connections that carry HTTP/2. That protocol never half-closes, so the end of either closes both. */
export function joinStreams(one: Duplex, other: Duplex): void {
  const end = (): void => {
    one.destroy()
    other.destroy()
  }
  for (const side of [one, other]) side.on('error', end).on('close', end).on('finish', end)
  if (one.destroyed || other.destroyed) end()
  else one.pipe(other).pipe(one)
}
