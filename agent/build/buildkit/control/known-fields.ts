import { decodeStored } from '../../../../src/api/codec/codec.ts'
import { unknownFieldNumbers } from '../../../../src/api/codec/generate-codec.ts'
import type { MessageName, MessageTypes } from '../../../../src/api/generated/message-types.ts'
import type { RpcMethod } from '../../../../src/base/rpc.ts'
import { notSupported } from './option-table.ts'

/** Wraps a method so that decoding keeps fields that proto/buildkit does not define, for refuseUnknownFields(). */
export function keepingUnknownFields<N extends MessageName, Res>(
  method: RpcMethod<MessageTypes[N], Res>,
  request: N,
): RpcMethod<MessageTypes[N], Res> {
  return { ...method, decodeRequest: bytes => decodeStored(request, bytes) }
}

/**
 * An unknown field means that a newer client wants a feature that Shoal lacks.
 * @throws `not-supported` (not-implemented)
 */
export function refuseUnknownFields(message: object | undefined, name: string): void {
  const [number] = message === undefined ? [] : unknownFieldNumbers(message)
  if (number !== undefined) throw notSupported(`field ${number} of BuildKit's ${name}`)
}
