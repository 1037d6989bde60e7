import type { Agent } from 'node:http'
import type * as Acme from 'acme-client'
import type { Clock } from '../../base/clock.ts'
import { retryAfterMsOf } from '../../base/retry-after.ts'
import { refusalOf, unreachable, type Problem, type RequestError } from './acme-problem.ts'

const REQUEST_TIMEOUT_MS = 30_000
const RESPONSE_BYTES_MAX = 1024 * 1024

export type AcmeLibrary = typeof Acme

/**
 * Loads acme-client, and replaces its global HTTP settings. With its defaults, it would sleep through every Retry-After
 * inside the request, even for days, and reduce a problem document to its text.
 * @param agentOf called for each request, so that a new proxy or trusted CA needs no restart
 */
export async function loadAcmeLibrary(agentOf: (url: URL) => Promise<Agent>, clock: Clock): Promise<AcmeLibrary> {
  const library = (await import('acme-client')).default as unknown as AcmeLibrary
  const { defaults, interceptors } = library.axios
  defaults.proxy = false
  defaults.timeout = REQUEST_TIMEOUT_MS
  defaults.maxContentLength = RESPONSE_BYTES_MAX
  // acme-client's own interceptors only retry requests, and lose the error of one that gets no response.
  interceptors.request.clear()
  interceptors.response.clear()
  interceptors.request.use(async request => {
    const agent = await agentOf(new URL(request.url ?? ''))
    return Object.assign(request, { httpAgent: agent, httpsAgent: agent })
  })
  interceptors.response.use(
    response => {
      const { status, headers } = response
      const problem = (typeof response.data === 'object' ? (response.data ?? {}) : {}) as Problem
      // The library repeats the request with the new nonce.
      if (status < 400 || problem.type === 'urn:ietf:params:acme:error:badNonce') return response
      const detail = `${response.config.url ?? ''} answers with HTTP status ${status}`
      throw refusalOf({ detail, ...problem, status }, retryAfterMsOf(headers['retry-after'], clock.nowMs()))
    },
    (error: RequestError) => {
      throw unreachable(error)
    },
  )
  return library
}
