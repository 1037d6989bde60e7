import type * as Acme from 'acme-client'
import { abortable } from '../../base/async/abort.ts'
import { delayAfter } from '../../base/async/backoff.ts'
import { CertificateRefusal, type CertificateOrder } from '../../base/certificate-authority.ts'
import type { Clock } from '../../base/clock.ts'
import type { AcmeLibrary } from './acme-library.ts'
import { refusalOf } from './acme-problem.ts'

const POLLING = { baseMs: 500, maxMs: 10_000 }
/** An order tolerates this many consecutive failed polls, and a Retry-After of up to POLL_WAIT_MAX_MS. */
const POLL_FAILURES_MAX = 3
const POLL_WAIT_MAX_MS = 60_000

export interface OrderDeps {
  readonly library: AcmeLibrary
  /** A client whose account is already registered. */
  readonly client: Acme.Client
  readonly clock: Clock
  /** Cancels the order. There is no other overall timeout. */
  readonly signal: AbortSignal
}

/**
 * Takes one order from its creation to the certificate (RFC 8555, 7.4).
 * @param replacesId the id of the certificate that is renewed, if the CA supports renewal information (RFC 9773)
 * @returns the chain in PEM
 */
export async function runOrder(
  deps: OrderDeps,
  wanted: CertificateOrder,
  csr: Buffer,
  replacesId: string | undefined,
): Promise<string> {
  const { client, signal } = deps
  const order = await createOrder(client, wanted, replacesId)
  for (const [at, authorization] of (await client.getAuthorizations(order)).entries()) {
    signal.throwIfAborted()
    if (authorization.status === 'valid') continue
    const challenge = await prepareChallenge(deps, wanted, authorization)
    await client.completeChallenge(challenge)
    const checked = await pollForResult(deps, async () => {
      const current = (await client.getAuthorizations(order))[at]
      const tried = current?.challenges.find(({ url }) => url === challenge.url)
      // Some authorities leave the authorization pending after a failed challenge.
      return tried?.status === 'invalid' || current?.status !== 'pending'
        ? { error: tried?.error, status: current?.status }
        : undefined
    })
    if (checked.status === 'valid') continue
    const { message, reason } = refusalOf({ detail: 'the validation failed', ...checked.error, status: 0 })
    throw new CertificateRefusal(message, reason ?? (wanted.presentDns && 'delegation'))
  }
  await waitWhileStatus(deps, order, 'pending')
  await client.finalizeOrder(order, csr)
  const issued = await waitWhileStatus(deps, order, 'processing')
  return pollForResult(deps, () => client.getCertificate(issued))
}

async function createOrder(
  client: Acme.Client,
  { host, profile }: CertificateOrder,
  replaces: string | undefined,
): Promise<Acme.Order> {
  const order = { identifiers: [{ type: 'dns', value: host }], ...(profile === undefined ? {} : { profile }) }
  if (replaces === undefined) return client.createOrder(order)
  const replacement = { ...order, replaces }
  return client.createOrder(replacement).catch((error: unknown) => {
    // Retry without `replaces`: an interrupted order may already have replaced the certificate, or it belongs to
    // another account.
    if (error instanceof CertificateRefusal && error.reason !== 'limit') return client.createOrder(order)
    throw error
  })
}

/**
 * Chooses the challenge, and has the nodes answer it. A DNS record is not checked first: split DNS or a cached NXDOMAIN
 * in the cluster would block an order that the authority can validate.
 */
async function prepareChallenge(
  { client, library: { crypto } }: OrderDeps,
  { presentTlsAlpn, presentDns }: CertificateOrder,
  authorization: Acme.Authorization,
): Promise<Acme.Authorization['challenges'][number]> {
  const wanted: string = presentDns ? 'dns-01' : presentTlsAlpn ? 'tls-alpn-01' : 'http-01'
  const challenge = authorization.challenges.find(({ type }) => type === wanted)
  if (challenge === undefined) throw new CertificateRefusal(`the authority offers no ${wanted} challenge`)
  const answer = await client.getChallengeKeyAuthorization(challenge)
  if (presentDns !== undefined) await presentDns(answer)
  else if (presentTlsAlpn !== undefined) {
    const challengeKey = await crypto.createPrivateEcdsaKey('P-256')
    const [key, certificate] = await crypto.createAlpnCertificate(authorization, answer, challengeKey)
    await presentTlsAlpn(`${certificate.toString().trim()}\n${key.toString()}`)
  }
  return challenge
}

async function waitWhileStatus(deps: OrderDeps, order: Acme.Order, status: Acme.Order['status']): Promise<Acme.Order> {
  const next = await pollForResult(deps, async () => {
    const current = await deps.client.getOrder(order)
    return current.status === status ? undefined : current
  })
  if (next.status === 'invalid') throw refusalOf({ detail: 'the order failed', ...next.error })
  return next
}

/**
 * Polls until there is a result. Tolerates transient errors, since an abandoned certificate still counts against rate
 * limits.
 */
async function pollForResult<T>({ clock, signal }: OrderDeps, ask: () => Promise<T | undefined>): Promise<T> {
  for (let polls = 1, failures = 0; ; polls++) {
    let waitMs = 0
    try {
      const result = await abortable(ask(), signal)
      if (result !== undefined) return result
      failures = 0
    } catch (error) {
      const { reason, retryAfterMs = 0 } =
        error instanceof CertificateRefusal ? error : { reason: 'unreachable', retryAfterMs: 0 }
      const isTransient = (reason === 'unreachable' || reason === 'limit') && retryAfterMs <= POLL_WAIT_MAX_MS
      if (!isTransient || ++failures > POLL_FAILURES_MAX) throw error
      waitMs = retryAfterMs
    }
    await clock.sleep(Math.max(waitMs, delayAfter(polls, POLLING)), signal)
  }
}
