import { createHmac, timingSafeEqual } from 'node:crypto'
import type { Role, Session } from '../../api/dashboard/access.ts'
import type { Clock, Timer } from '../../base/clock.ts'
import { ShoalError } from '../../base/errors.ts'
import type { Sessions, Visitor } from './sessions.ts'

/** Open connections look at the wall clock at least so often: it may jump, and timers have a limit. */
const EXPIRY_REVIEW_MS = 60_000

export interface Grant {
  readonly name: string
  readonly role: Role
  readonly untilMs: number
}

/** Part of what is signed, so that a link's token is no session key. */
type Purpose = 'link' | 'session'

/** The token of an invitation's link. */
export function signInvitation(key: Uint8Array, grant: Grant): string {
  return sign(key, 'link', grant)
}

/** Sessions from invitations. Links and keys are signed grants, so each manager accepts them and stores nothing. */
export class InvitedSessions implements Sessions {
  readonly #clock: Clock
  readonly #ends = new Set<() => void>()
  #key: Uint8Array | undefined

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /**
   * Another key ends all open requests.
   * @param key empty: the cluster has no invitations; undefined: unknown, because this host's manager does not answer
   */
  useKey(key: Uint8Array | undefined): void {
    if (key !== undefined && this.#key !== undefined && Buffer.compare(key, this.#key) === 0) return
    this.#key = key
    for (const end of [...this.#ends]) end()
  }

  open(token: string): Session | undefined {
    const grant = this.#verify('link', token)
    return grant && { Key: sign(this.#knownKey(), 'session', grant), Name: grant.name, Role: grant.role }
  }

  find(key: string): Visitor | undefined {
    const grant = this.#verify('session', key)
    return grant && { name: grant.name, role: grant.role, onEnd: end => this.#watch(grant, end) }
  }

  #watch({ untilMs }: Grant, end: () => void): () => void {
    let timer: Timer | undefined
    const review = (): void => {
      const leftMs = untilMs - this.#clock.nowMs()
      if (leftMs <= 0) end()
      else timer = this.#clock.after(Math.min(leftMs, EXPIRY_REVIEW_MS), review)
    }
    this.#ends.add(end)
    review()
    return () => {
      timer?.cancel()
      this.#ends.delete(end)
    }
  }

  #verify(purpose: Purpose, text: string): Grant | undefined {
    const key = this.#knownKey()
    const [payload = ''] = text.split('.')
    const [given, expected] = [Buffer.from(text), Buffer.from(withSignature(key, purpose, payload))]
    if (key.length === 0 || given.length !== expected.length || !timingSafeEqual(given, expected)) return undefined
    const [name, role, untilMs] = JSON.parse(Buffer.from(payload, 'base64url').toString()) as [string, Role, number]
    return untilMs > this.#clock.nowMs() ? { name, role, untilMs } : undefined
  }

  #knownKey(): Uint8Array {
    if (this.#key !== undefined) return this.#key
    throw new ShoalError(
      'unavailable',
      'dashboard-needs-manager',
      'this host cannot check invitations, because it is no running manager: open the link at a manager',
    )
  }
}

function sign(key: Uint8Array, purpose: Purpose, { name, role, untilMs }: Grant): string {
  return withSignature(key, purpose, Buffer.from(JSON.stringify([name, role, untilMs])).toString('base64url'))
}

function withSignature(key: Uint8Array, purpose: Purpose, payload: string): string {
  return `${payload}.${createHmac('sha256', key).update(`${purpose}.${payload}`).digest('base64url')}`
}
