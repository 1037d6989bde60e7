/** The messages of OpenTelemetry's LogsService that the log driver `otlp` needs. Comments name the fields. */
import protobuf from 'protobufjs'

const FIXED64 = 1
const LENGTH_DELIMITED = 2
const TEXT_MAX = 500

export type OtlpAttributes = Readonly<Record<string, string>>

export interface OtlpRecord {
  readonly atNs: bigint
  readonly body: string
  readonly attributes: OtlpAttributes
}

export interface OtlpExport {
  readonly resource: OtlpAttributes
  readonly scope: { readonly name: string; readonly version: string }
  readonly records: readonly OtlpRecord[]
}

/** An ExportLogsServiceRequest. */
export function encodeOtlpExport({ resource, scope, records }: OtlpExport): Uint8Array {
  const writer = protobuf.Writer.create()
  beginMessage(writer, 1) // resource_logs
  writeAttributes(beginMessage(writer, 1), 1, resource).ldelim() // resource
  beginMessage(writer, 2) // scope_logs
  writeText(writeText(beginMessage(writer, 1), 1, scope.name), 2, scope.version).ldelim() // scope
  for (const record of records) {
    beginMessage(writer, 2) // log_records
    writeTime(writer, 1, record.atNs) // time_unix_nano
    writeText(beginMessage(writer, 5), 1, record.body).ldelim() // body
    writeAttributes(writer, 6, record.attributes)
    writeTime(writer, 11, record.atNs).ldelim() // observed_time_unix_nano
  }
  return writer.ldelim().ldelim().finish()
}

/** The partial_success of an ExportLogsServiceResponse. Zero and empty for anything else. */
export function decodeOtlpRejection(bytes: Uint8Array): { readonly rejected: number; readonly message: string } {
  const partial = fieldsOf(bytes).get(1)
  const fields = fieldsOf(partial instanceof Uint8Array ? partial : new Uint8Array())
  const rejected = fields.get(1)
  return { rejected: typeof rejected === 'number' ? rejected : 0, message: textOf(fields.get(2)) }
}

/** The message of a google.rpc.Status. Empty for anything else. */
export function decodeOtlpStatus(bytes: Uint8Array): string {
  return textOf(fieldsOf(bytes).get(2))
}

function beginMessage(writer: protobuf.Writer, field: number): protobuf.Writer {
  return writer.uint32((field << 3) | LENGTH_DELIMITED).fork()
}

function writeText(writer: protobuf.Writer, field: number, value: string): protobuf.Writer {
  return writer.uint32((field << 3) | LENGTH_DELIMITED).string(value)
}

function writeTime(writer: protobuf.Writer, field: number, ns: bigint): protobuf.Writer {
  return writer
    .uint32((field << 3) | FIXED64)
    .fixed32(Number(ns & 0xffffffffn))
    .fixed32(Number(ns >> 32n))
}

/** KeyValues whose values are strings. */
function writeAttributes(writer: protobuf.Writer, field: number, values: OtlpAttributes): protobuf.Writer {
  for (const [key, value] of Object.entries(values)) {
    writeText(beginMessage(writer, field), 1, key)
    writeText(beginMessage(writer, 2), 1, value).ldelim().ldelim()
  }
  return writer
}

/** Varint and length-delimited fields by field number; empty if the message is malformed. */
function fieldsOf(bytes: Uint8Array): ReadonlyMap<number, number | Uint8Array> {
  const reader = protobuf.Reader.create(bytes)
  const fields = new Map<number, number | Uint8Array>()
  try {
    while (reader.pos < reader.len) {
      const tag = reader.uint32()
      if ((tag & 7) === LENGTH_DELIMITED) fields.set(tag >>> 3, reader.bytes())
      else if ((tag & 7) === 0) fields.set(tag >>> 3, reader.uint32())
      else reader.skipType(tag & 7)
    }
    return fields
  } catch {
    return new Map()
  }
}

function textOf(value: number | Uint8Array | undefined): string {
  return value instanceof Uint8Array ? new TextDecoder().decode(value.subarray(0, TEXT_MAX)) : ''
}
