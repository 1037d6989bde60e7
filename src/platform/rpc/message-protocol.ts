import type { ErrorCode } from '../../base/error-code.ts'
import { ShoalError } from '../../base/errors.ts'
import { ERROR_TEXT_MAX } from './rpc-limits.ts'
import { isErrorKind } from './status-codes.ts'

/**
 * Protocol of message channels (D-701): TLS on a manager's port, distinguished from gRPC by this ALPN name (RFC 7301).
 * Frames (frames.ts) travel both ways. The sender's first frame is the channel's path, all others are messages; empty
 * ones request a keepalive. The receiver sends empty frames as keepalives, ACCEPTED after the first message, and a
 * refusal when it closes the channel.
 */
export const MESSAGE_PROTOCOL = 'shoal-messages/1'
/** Sent after the first message. */
export const ACCEPTED = Buffer.from('{}')
/** Frame size limit before the receiver knows the caller and the path. */
export const PATH_BYTES_MAX = 256
/** Size limit for a response: an error's text may have six bytes per character. */
export const ANSWER_BYTES_MAX = 32 * 1024
/** Encodes the error for a sender whose messages are refused. */
export function encodeRefusal({ kind, code, message }: ShoalError): Buffer {
  return Buffer.from(JSON.stringify({ kind, code, message: message.slice(0, ERROR_TEXT_MAX) }))
}

/**
 * Decodes a response.
 * @returns the receiver's error; undefined for ACCEPTED
 * @throws SyntaxError, or ShoalError `rpc-failed` (unavailable), for malformed data
 */
export function decodeAnswer(bytes: Uint8Array): ShoalError | undefined {
  if (ACCEPTED.equals(bytes)) return undefined
  const { kind, code, message } = JSON.parse(Buffer.from(bytes).toString()) as Readonly<Record<string, unknown>>
  if (!isErrorKind(kind) || typeof code !== 'string' || typeof message !== 'string')
    throw new ShoalError('unavailable', 'rpc-failed', 'an answer to messages makes no sense')
  return new ShoalError(kind, code as ErrorCode, message)
}
