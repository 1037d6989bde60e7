/**
 * Converts domain objects to protobuf and back. The code for a message is generated from the descriptor (SCHEMA) at
 * first use, so a new kind of object needs only its .proto message.
 */
import protobuf from 'protobufjs'
import { ShoalError } from '../../base/errors.ts'
import { generateCodec, type Domain, type KeepingReader, type MessageCodec } from './generate-codec.ts'
import type { MessageName, MessageTypes } from '../generated/message-types.ts'
import { SCHEMA } from '../generated/schema.ts'
import { isSharedField, shareMessages } from './shared-message.ts'
import { WireWriter } from './wire-writer.ts'

/** A value with optional scalar fields, as builders write it. Absent scalars become their proto3 zero. */
export type Draft<T> = T extends Uint8Array | string | number | boolean
  ? T
  : T extends readonly (infer U)[]
    ? readonly Draft<U>[]
    : T extends object
      ? { readonly [K in keyof T]?: Draft<T[K]> | undefined }
      : T

// 64-bit integers are JavaScript numbers (below 2^53, as in the domain). Long objects would cost more than the rest of
// a message.
Object.assign(protobuf.util, { Long: undefined })
protobuf.configure()

const DEFINITIONS: Readonly<Record<string, protobuf.IType | protobuf.IEnum | undefined>> =
  SCHEMA.nested.shoal.nested.v1.nested
const CODECS = new Map<string, MessageCodec>()
const WRITER = createWriter()

/** Encodes `value` as the message `name`. Unknown properties are ignored; absent ones take no space. */
export function encode<N extends MessageName>(name: N, value: Draft<MessageTypes[N]>): Uint8Array {
  WRITER.begin()
  codecOf(name).encode(value as Domain, WRITER)
  return WRITER.finish()
}

/** Decodes the message `name`. @throws ShoalError `malformed-message` (invalid-argument) */
export function decode<N extends MessageName>(name: N, bytes: Uint8Array): MessageTypes[N] {
  return read(name, bytes, false)
}

/**
 * Like decode, for stored objects: keeps fields that a newer build has written, also in copies, and writes them back
 * (D-796).
 */
export function decodeStored<N extends MessageName>(name: N, bytes: Uint8Array): MessageTypes[N] {
  return read(name, bytes, true)
}

function read<N extends MessageName>(name: N, bytes: Uint8Array, keepsUnknown: boolean): MessageTypes[N] {
  try {
    const buffer = bytes instanceof Buffer ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)
    const reader: KeepingReader = protobuf.Reader.create(buffer)
    if (keepsUnknown) reader.keepsUnknown = true
    return codecOf(name).decode(reader, buffer.length) as unknown as MessageTypes[N]
  } catch (cause) {
    throw new ShoalError('invalid-argument', 'malformed-message', `these ${bytes.length} bytes are not a ${name}`, {
      cause,
    })
  }
}

/**
 * Completes a draft: lists and maps become empty, scalars their zero, enums their first value; absent messages and
 * optionals stay absent.
 */
export function make<N extends MessageName>(name: N, draft: Draft<MessageTypes[N]>): MessageTypes[N] {
  return codecOf(name).complete(draft as Domain) as unknown as MessageTypes[N]
}

function codecOf(name: string): MessageCodec {
  return remembered(name, () =>
    generateCodec(name, typeOf, (message, field) =>
      isSharedField(name, field)
        ? remembered(`${message}, shared`, () => shareMessages(codecOf(message)))
        : codecOf(message),
    ),
  )
}

/** Resolves one message, since the whole schema would add 40 ms to a command. Of others it needs only the names. */
function typeOf(name: string): protobuf.Type {
  const message = DEFINITIONS[name] as protobuf.IType
  const nested: Record<string, protobuf.IType | protobuf.IEnum> = { [name]: message }
  for (const { type } of Object.values(message.fields)) {
    const used = DEFINITIONS[type]
    if (used !== undefined) nested[type] ??= 'values' in used ? used : { fields: {} }
  }
  return protobuf.Root.fromJSON({ nested }).lookupType(name)
}

function remembered(key: string, create: () => MessageCodec): MessageCodec {
  const known = CODECS.get(key)
  if (known !== undefined) return known
  const codec = create()
  CODECS.set(key, codec)
  return codec
}

/** One writer is enough, because encoding is synchronous. */
function createWriter(): WireWriter {
  return new WireWriter()
}
