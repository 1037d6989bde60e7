import { ShoalError } from '../../base/errors.ts'
import type { TerminalSize } from '../routes/terminal-size.ts'
import type { ApiRequest } from '../server/api-request.ts'

/** The kernel stores a terminal's width and height in 16 bits each. */
const SIDE_MAX = 0xffff

/** Reads the terminal's initial size. @throws ShoalError `not-a-websocket`, `bad-parameter` (invalid-argument) */
export function readTerminalRequest(request: ApiRequest): TerminalSize {
  if (request.header('upgrade')?.toLowerCase() !== 'websocket')
    throw new ShoalError(
      'invalid-argument',
      'not-a-websocket',
      'this endpoint speaks only WebSocket: send an Upgrade: websocket request',
    )
  return sizeOf(request.query.integer('cols') ?? 80, request.query.integer('rows') ?? 24)
}

/** Parses a TerminalRequest. @throws ShoalError `bad-parameter` (invalid-argument) */
export function readResize(text: string): TerminalSize {
  const resize = parsed(text)?.resize
  if (Array.isArray(resize)) return sizeOf(resize[0], resize[1])
  throw new ShoalError(
    'invalid-argument',
    'bad-parameter',
    'a text message must be {"resize":[cols,rows]}; send input as binary messages',
  )
}

function parsed(text: string): { readonly resize?: unknown } | null {
  try {
    return JSON.parse(text) as { readonly resize?: unknown } | null
  } catch {
    return null
  }
}

function sizeOf(width: unknown, height: unknown): TerminalSize {
  if (isSide(width) && isSide(height)) return { width, height }
  throw new ShoalError('invalid-argument', 'bad-parameter', `cols and rows must be whole numbers from 1 to ${SIDE_MAX}`)
}

function isSide(value: unknown): value is number {
  return typeof value === 'number' && Number.isInteger(value) && value >= 1 && value <= SIDE_MAX
}
