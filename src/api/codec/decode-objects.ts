import protobuf from 'protobufjs'
import type { ListObjectsRequest, ListObjectsResponse, ServiceStatus } from '../generated/control.ts'
import type { StoreObject } from '../generated/objects.ts'
import type { RpcMethod } from '../../base/rpc.ts'
import { decode, decodeStored } from './codec.ts'
import { CONTROL_RPC } from '../generated/methods.ts'
import { readEnd, readInt64 } from './wire-reader.ts'

/** About 10 ms of work. */
const OBJECTS_PER_TURN = 100
/** Tag of ListObjectsResponse.objects: field number and wire type. */
const OBJECTS_TAG = (1 << 3) | 2
const STALE_MS_TAG = (2 << 3) | 0
const STATUSES_TAG = (3 << 3) | 2

/** Control/List with an undecoded response: decoding thousands of tasks at once would block the event loop. */
export const LIST_UNREAD: RpcMethod<ListObjectsRequest, Uint8Array> = {
  ...CONTROL_RPC.list,
  encodeResponse: bytes => bytes,
  decodeResponse: bytes => bytes,
}

/**
 * Decodes the response to LIST_UNREAD.
 * @param yieldToEventLoop awaited after each batch of objects
 * @throws ShoalError `malformed-message`
 */
export async function decodeObjects(
  bytes: Uint8Array,
  yieldToEventLoop: () => Promise<void>,
): Promise<ListObjectsResponse> {
  const reader = protobuf.Reader.create(bytes)
  const objects: StoreObject[] = []
  const statuses: ServiceStatus[] = []
  let staleMs = 0
  while (reader.pos < reader.len) {
    const field = reader.uint32()
    if (field === OBJECTS_TAG) {
      const end = readEnd(reader)
      objects.push(decodeStored('StoreObject', bytes.subarray(reader.pos, end)))
      reader.pos = end
      if (objects.length % OBJECTS_PER_TURN === 0) await yieldToEventLoop()
    } else if (field === STATUSES_TAG) {
      const end = readEnd(reader)
      statuses.push(decode('ServiceStatus', bytes.subarray(reader.pos, end)))
      reader.pos = end
    } else if (field === STALE_MS_TAG) staleMs = readInt64(reader, false)
    else reader.skipType(field & 7)
  }
  return { objects, staleMs, statuses }
}
