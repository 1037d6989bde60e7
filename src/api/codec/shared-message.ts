import type { Domain, KeepingReader, MessageCodec } from './generate-codec.ts'

/**
 * Fields that many stored objects have in common: each task has a copy of its service's template. With thousands of
 * tasks, separate copies would take most of the memory, and most of the time to decode and encode them.
 */
const SHARED_FIELDS: ReadonlySet<string> = new Set([
  'ServiceSpec.annotations',
  'ServiceSpec.endpoint',
  'ServiceSpec.task',
  'Endpoint.spec',
  'Task.endpoint',
  'Task.serviceAnnotations',
  'Task.spec',
])
const MESSAGE_BYTES_MAX = 64 * 2 ** 10

export function isSharedField(message: string, field: string): boolean {
  return SHARED_FIELDS.has(`${message}.${field}`)
}

/**
 * Wraps a codec so that stored messages with equal bytes decode to one object. Stored messages are immutable, so their
 * bytes are kept and written back unchanged. A message is remembered only while something else holds it.
 */
export function shareMessages(codec: MessageCodec): MessageCodec {
  const bytesOf = new WeakMap<Domain, Uint8Array>()
  const known = new Map<string, WeakRef<Domain>>()
  const collected = new FinalizationRegistry<string>(key => {
    if (known.get(key)?.deref() === undefined) known.delete(key)
  })
  return {
    decode(reader, end) {
      // `keepsUnknown` is set when a stored object is decoded, whose unknown fields are preserved.
      const { pos: start, keepsUnknown } = reader as KeepingReader
      if (keepsUnknown !== true || end - start > MESSAGE_BYTES_MAX) return codec.decode(reader, end)
      const key = (reader.buf as Buffer).toString('latin1', start, end)
      let message = known.get(key)?.deref()
      if (message === undefined) {
        message = codec.decode(reader, end)
        bytesOf.set(message, Uint8Array.from(reader.buf.subarray(start, end)))
        known.set(key, new WeakRef(message))
        collected.register(message, key)
      }
      reader.pos = end
      return message
    },
    encode(draft, writer) {
      const bytes = bytesOf.get(draft)
      if (bytes === undefined) codec.encode(draft, writer)
      else writer.content(bytes)
    },
    complete: draft => codec.complete(draft),
  }
}
