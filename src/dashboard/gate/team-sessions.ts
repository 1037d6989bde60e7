import type { ApiRole, Session } from '../../api/dashboard/access.ts'
import { TOKEN_PREFIX } from '../../api/engine/access-json.ts'
import type { AccessState } from '../../api/generated/access.ts'
import type { Clock, Timer } from '../../base/clock.ts'
import { ShoalError } from '../../base/errors.ts'
import { sha256Hex } from '../../system/sha256.ts'
import { readGrant, signGrant, type Grant } from './grants.ts'
import type { Sessions, Visitor } from './sessions.ts'

/** Open connections recheck their expiry at least this often: the wall clock may jump, and timer delays are limited. */
const EXPIRY_RECHECK_MS = 60_000
const TOKEN_NAMES_MAX = 10_000

interface Credentials {
  /** The key that signs sign-in links and session keys. */
  readonly key: Uint8Array
  /** Ids of all stored credentials. A grant that names any other id is revoked. */
  readonly ids: ReadonlySet<string>
  /** By digest, so that the time of a lookup reveals nothing about a token. */
  readonly tokens: ReadonlyMap<string, Grant>
}

/** The sessions of a manager's gate: invitations, single sign-on and tokens. */
export class TeamSessions implements Sessions {
  readonly #clock: Clock
  readonly #rechecks = new Set<() => void>()
  /** By digest. Revoked tokens stay, for the audit log. */
  readonly #tokenNames = new Map<string, string>()
  #credentials: Credentials | undefined

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /**
   * Applies a new access state, and ends the open requests of visitors who have lost access.
   * @param state undefined if unknown, because this host's manager does not respond
   */
  use(state: AccessState | undefined): void {
    this.#credentials = state && credentialsOf(state)
    if (this.#tokenNames.size > TOKEN_NAMES_MAX) this.#tokenNames.clear()
    for (const [digest, { name }] of this.#credentials?.tokens ?? []) this.#tokenNames.set(digest, name)
    for (const recheck of [...this.#rechecks]) recheck()
  }

  /** Exchanges the token of a sign-in link for a session. */
  open(token: string): Session | undefined {
    const { key } = this.#requireCredentials()
    const grant = this.#valid(readGrant(key, 'link', token))
    if (grant === undefined || grant.role === 'deployer') return undefined
    const { linkUntilMs = Infinity, ...rest } = grant
    if (linkUntilMs <= this.#clock.nowMs()) return undefined
    return { Key: signGrant(key, 'session', rest), Name: grant.name, Role: grant.role }
  }

  /** @param key a session key or an API token */
  find(key: string): Visitor | undefined {
    const grant = this.#grantOf(key)
    if (grant === undefined) return undefined
    const { name, role, stacks, ids } = grant
    const isToken = key.startsWith(TOKEN_PREFIX) || role === 'deployer'
    return { name, role, stacks, ids, isToken, onEnd: end => this.#watch(key, end) }
  }

  nameOfToken(token: string): string | undefined {
    return this.#tokenNames.get(sha256Hex(token))
  }

  #grantOf(text: string): Grant | undefined {
    const { key, tokens } = this.#requireCredentials()
    return this.#valid(text.startsWith(TOKEN_PREFIX) ? tokens.get(sha256Hex(text)) : readGrant(key, 'session', text))
  }

  #valid(grant: Grant | undefined): Grant | undefined {
    const isRevoked = grant?.ids?.some(id => !this.#requireCredentials().ids.has(id)) === true
    return grant === undefined || isRevoked || grant.untilMs <= this.#clock.nowMs() ? undefined : grant
  }

  #watch(key: string, end: () => void): () => void {
    let timer: Timer | undefined
    const recheck = (): void => {
      timer?.cancel()
      const grant = this.#credentials && this.#grantOf(key)
      if (grant === undefined) end()
      else timer = this.#clock.after(Math.min(grant.untilMs - this.#clock.nowMs(), EXPIRY_RECHECK_MS), recheck)
    }
    this.#rechecks.add(recheck)
    recheck()
    return () => {
      timer?.cancel()
      this.#rechecks.delete(recheck)
    }
  }

  #requireCredentials(): Credentials {
    if (this.#credentials !== undefined) return this.#credentials
    throw new ShoalError(
      'unavailable',
      'dashboard-needs-manager',
      'this host cannot check invitations and tokens, because it is no running manager: ask a manager',
    )
  }
}

function credentialsOf({ key, tokens, trusts, signOn }: AccessState): Credentials {
  const grants = tokens.map(({ id, digest, name, role, stacks, expiresAtMs }) => {
    const grant = { name, role: role as ApiRole, stacks, untilMs: expiresAtMs, ids: [id] }
    return [Buffer.from(digest).toString('hex'), grant] as const
  })
  return { key, ids: new Set([...tokens, ...trusts, signOn].flatMap(each => each?.id ?? [])), tokens: new Map(grants) }
}
