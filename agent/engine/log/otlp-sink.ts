import { type Agent, request, type IncomingMessage } from 'node:http'
import { request as secureRequest } from 'node:https'
import { promisify } from 'node:util'
import { gzip } from 'node:zlib'
import {
  decodeOtlpRejection,
  decodeOtlpStatus,
  encodeOtlpExport,
  type OtlpRecord,
} from '../../../src/api/engine/otlp-logs.ts'
import type { Clock } from '../../../src/base/clock.ts'
import { messageOf } from '../../../src/base/errors.ts'
import type { Logger } from '../../../src/base/logger.ts'
import { retryAfterMsOf } from '../../../src/base/retry-after.ts'
import { VERSION } from '../../../src/base/version.ts'
import { agentFor } from '../../../src/system/outgoing-http.ts'
import type { Proxies } from '../../../src/system/proxy-rules.ts'
import { sendFailed } from './datagram-sink.ts'
import { LogServerBusy, type BatchSink, type LogMessage } from './log-sink.ts'
import { readOptionFile, tlsOptions } from './log-tls.ts'
import { parseHeaders, type Headers, type OtlpPlan } from './otlp-options.ts'

/** The specification forbids retries after any other status. */
const RETRYABLE_STATUSES = [429, 502, 503, 504]
const RESPONSE_BYTES_MAX = 64 * 1024
const PROTOBUF = 'application/x-protobuf'

export interface OtlpDeps {
  readonly container: string
  readonly hostname: string
  /** The text of `headersSecret`. */
  readonly secret: string
  readonly proxies?: Proxies | undefined
  readonly clock: Clock
  readonly logger: Logger
}

interface OtlpResponse {
  readonly status: number
  readonly headers: IncomingMessage['headers']
  /** Empty unless the response's content type is protobuf. */
  readonly body: Buffer
}

/**
 * Reads the header and TLS files now, but does not connect until the first batch is sent.
 * @throws `invalid-log-option`
 */
export async function openOtlp(plan: OtlpPlan, deps: OtlpDeps): Promise<BatchSink> {
  // Called only to fail early on unreadable or invalid headers.
  headersOf(plan, deps)
  const tls = plan.url.startsWith('https:') ? await tlsOptions(plan.tls) : {}
  const agent = await agentFor(new URL(plan.url), deps.proxies ?? {}, { keepAlive: true, ...tls })
  const resource = { 'host.name': deps.hostname, ...plan.resource }
  return {
    async sendAll(messages, signal) {
      const bytes = encodeOtlpExport({
        resource,
        scope: { name: 'shoal', version: VERSION },
        records: messages.map(recordOf),
      })
      const body = plan.isCompressed ? await promisify(gzip)(bytes) : bytes
      checkResponse(await post(plan, deps, { agent, body }, signal), messages.length, deps)
    },
    [Symbol.asyncDispose]: async () => agent.destroy(),
  }
}

function recordOf({ atNs, line, stream, part }: LogMessage): OtlpRecord {
  const attributes = {
    'log.iostream': stream === 2 ? 'stderr' : 'stdout',
    ...(part && { partial_id: part.id, partial_ordinal: String(part.ordinal), partial_last: String(part.isLast) }),
  }
  // A string that is not UTF-8 would make a receiver refuse the whole request.
  return { atNs, body: line.toString(), attributes }
}

/** Rereads the headers file for each request, so that a token can be replaced while the container runs. */
function headersOf({ headers, headersFile }: OtlpPlan, { secret }: OtlpDeps): Headers {
  const file = headersFile === '' ? '' : readOptionFile(headersFile, 'otlp-headers-file').toString()
  return { ...headers, ...parseHeaders(file, 'otlp-headers-file'), ...parseHeaders(secret, 'otlp-headers-secret') }
}

/** Follows no redirect, which would take the credentials elsewhere. @throws `log-send-failed` */
async function post(
  plan: OtlpPlan,
  deps: OtlpDeps,
  { agent, body }: { readonly agent: Agent; readonly body: Uint8Array },
  signal: AbortSignal,
): Promise<OtlpResponse> {
  const headers = {
    'user-agent': `Shoal/${VERSION}`,
    ...headersOf(plan, deps),
    'content-type': PROTOBUF,
    ...(plan.isCompressed ? { 'content-encoding': 'gzip' } : {}),
  }
  const sent = (plan.url.startsWith('https:') ? secureRequest : request)(plan.url, {
    method: 'POST',
    agent,
    headers,
    signal,
  })
  const timer = deps.clock.after(plan.timeoutMs, () => sent.destroy(new Error('no answer within otlp-timeout')))
  try {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      sent.on('error', reject).once('response', resolve).end(body)
    })
    return { status: response.statusCode ?? 0, headers: response.headers, body: await bodyOf(response) }
  } catch (error) {
    throw sendFailed(`POST to ${new URL(plan.url).host}: ${messageOf(error) || (error as NodeJS.ErrnoException).code}`)
  } finally {
    timer.cancel()
  }
}

/** Reads the response body. The status decides the outcome, so an oversized or truncated body counts as empty. */
async function bodyOf(response: IncomingMessage): Promise<Buffer> {
  let body = Buffer.alloc(0)
  try {
    for await (const chunk of response) {
      body = Buffer.concat([body, chunk as Buffer])
      if (body.length > RESPONSE_BYTES_MAX) return Buffer.alloc(0)
    }
  } catch {
    return Buffer.alloc(0)
  }
  return response.headers['content-type']?.startsWith(PROTOBUF) === true ? body : Buffer.alloc(0)
}

/** Logs refused lines. @throws LogServerBusy if the batch should be retried */
function checkResponse(
  { status, headers, body }: OtlpResponse,
  lines: number,
  { container, clock, logger }: OtlpDeps,
): void {
  const refused = (count: number, reason: string): void =>
    logger.warn('an OTLP receiver refused lines; they are not sent again', { container, lines: count, reason })
  if (status >= 200 && status < 300) {
    const { rejected, message } = decodeOtlpRejection(body)
    if (rejected > 0) refused(rejected, message)
    else if (message !== '')
      logger.warn('an OTLP receiver took the lines with a warning', { container, reason: message })
    return
  }
  const reason = `status ${status} ${decodeOtlpStatus(body)}`.trim()
  if (RETRYABLE_STATUSES.includes(status))
    throw new LogServerBusy(reason, retryAfterMsOf(headers['retry-after'], clock.nowMs()) ?? 0)
  refused(lines, reason)
}
