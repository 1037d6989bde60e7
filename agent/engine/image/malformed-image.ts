import { ShoalError } from '../../../src/base/errors.ts'

/** Characters that are kept at each end of a long reason. */
const KEPT = 150

/**
 * The error `malformed-image` (invalid-argument). The reason may name a file of the archive before it gives the
 * cause, so a long one loses its middle.
 */
export function malformedImage(reason: string, cause?: unknown): ShoalError {
  const short = reason.length > 2 * KEPT ? `${reason.slice(0, KEPT)}…${reason.slice(-KEPT)}` : reason
  return new ShoalError('invalid-argument', 'malformed-image', `the image archive cannot be read: ${short}`, { cause })
}
