import { decodeStored } from '../../../../src/api/codec/codec.ts'
import { unknownFieldNumbers } from '../../../../src/api/codec/generate-codec.ts'
import type { MessageName, MessageTypes } from '../../../../src/api/generated/message-types.ts'
import type { RpcMethod } from '../../../../src/base/rpc.ts'
import { notSupported } from './option-table.ts'

/** The same method, whose requests keep the fields that proto/buildkit does not name, for checkFields(). */
export function keepingFields<N extends MessageName, Res>(
  method: RpcMethod<MessageTypes[N], Res>,
  request: N,
): RpcMethod<MessageTypes[N], Res> {
  return { ...method, decodeRequest: bytes => decodeStored(request, bytes) }
}

/** A newer client sends a field only when it asks for something. @throws `not-supported` (not-implemented) */
export function checkFields(message: object | undefined, name: string): void {
  const [number] = message === undefined ? [] : unknownFieldNumbers(message)
  if (number !== undefined) throw notSupported(`field ${number} of BuildKit's ${name}`)
}
