/** Format of a stream of JSON values, by content type. All have one value per line; json-seq adds a separator. */
export type LineFormat = 'application/json' | 'application/jsonl' | 'application/x-ndjson' | 'application/json-seq'

const NEGOTIABLE: readonly LineFormat[] = ['application/jsonl', 'application/x-ndjson', 'application/json-seq']
/** Precedes each value (RFC 7464). */
const RECORD_SEPARATOR = '\x1e'

/** The first format of NEGOTIABLE that the Accept header names, else `otherwise`. */
export function acceptedFormat(accept: string | undefined, otherwise: LineFormat): LineFormat {
  const named = (accept ?? '').split(',').map(range => (range.split(';')[0] ?? '').trim().toLowerCase())
  return NEGOTIABLE.find(format => named.includes(format)) ?? otherwise
}

export function formatLine(value: unknown, format: LineFormat = 'application/json'): string {
  const text = JSON.stringify(value)
  return format === 'application/json-seq' ? `${RECORD_SEPARATOR}${text}\n` : `${text}\r\n`
}
