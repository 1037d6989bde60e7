import { messageOf, ShoalError } from '../../base/errors.ts'
import { fetchOutside } from '../../system/outgoing-http.ts'
import type { Proxies } from '../../system/proxy-rules.ts'

const ANSWER_BYTES_MAX = 1_048_576
const REASON_LENGTH_MAX = 200

/** The relevant part of a response from /api/v1/query. */
interface Answer {
  readonly status?: unknown
  readonly error?: unknown
  readonly data?: { readonly resultType?: unknown; readonly result?: unknown }
  /** Prometheus and Thanos report partial results in this way. */
  readonly warnings?: unknown
  /** VictoriaMetrics reports partial results in this way. */
  readonly isPartial?: unknown
}

/** Queries the HTTP API of Prometheus. Does not follow redirects. Credentials come from the URL. */
export async function queryPrometheus(
  url: string,
  query: string,
  signal: AbortSignal,
  proxies: Proxies = {},
): Promise<number> {
  const target = new URL(`${url.replace(/\/+$/, '')}/api/v1/query`)
  const { username, password } = target
  target.username = target.password = ''
  target.searchParams.set('query', query)
  const login = Buffer.from(`${decodeURIComponent(username)}:${decodeURIComponent(password)}`).toString('base64')
  const headers: Record<string, string> = username === '' ? {} : { authorization: `Basic ${login}` }
  let response: Response
  try {
    response = await fetchOutside(target, { headers, signal, proxies })
  } catch (error) {
    signal.throwIfAborted()
    const cause = error instanceof Error && error.cause !== undefined ? error.cause : error
    throw unavailable(`Prometheus at ${target.host} cannot be reached: ${messageOf(cause)}`)
  }
  const answer = parse(await readText(response))
  if (answer?.status === 'error') throw unavailable(`Prometheus refuses the query: ${shortText(answer.error)}`)
  if (!response.ok || answer?.status !== 'success')
    throw unavailable(`${target.host} does not answer as Prometheus does: status ${response.status}`)
  if (answer.isPartial === true || (Array.isArray(answer.warnings) && answer.warnings.length > 0))
    throw unavailable(`the answer may be incomplete: ${shortText([answer.warnings].flat()[0])}`)
  return numberOf(answer)
}

async function readText(response: Response): Promise<string> {
  const chunks: Uint8Array[] = []
  let size = 0
  for await (const chunk of response.body ?? []) {
    size += (chunk as Uint8Array).length
    if (size > ANSWER_BYTES_MAX)
      throw unavailable('the answer of Prometheus is too large: let the query give one number')
    chunks.push(chunk as Uint8Array)
  }
  return Buffer.concat(chunks).toString('utf8')
}

function parse(text: string): Answer | undefined {
  try {
    const value: unknown = JSON.parse(text)
    return typeof value === 'object' && value !== null ? value : undefined
  } catch {
    return undefined
  }
}

/** A value is a pair of a timestamp and a number as text. */
function numberOf({ data }: Answer): number {
  const result = Array.isArray(data?.result) ? (data.result as readonly unknown[]) : []
  const isVector = data?.resultType === 'vector'
  if (isVector && result.length !== 1)
    throw unavailable(
      result.length === 0
        ? 'the query finds nothing'
        : `the query gives ${result.length} numbers: join them, for example with sum()`,
    )
  const pair = isVector ? (result[0] as { readonly value?: unknown } | null)?.value : result
  const value = Array.isArray(pair) ? Number.parseFloat(String(pair[1])) : NaN
  if (!Number.isFinite(value)) throw unavailable('the query gives no number')
  return value
}

function shortText(value: unknown): string {
  return typeof value === 'string' ? value.slice(0, REASON_LENGTH_MAX) : 'it gives no reason'
}

function unavailable(message: string): ShoalError {
  return new ShoalError('unavailable', 'metric-unavailable', message)
}
