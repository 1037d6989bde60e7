import type { Session } from '../../api/dashboard/access.ts'
import type { Random } from '../../base/random.ts'
import { sha256 } from '../../system/sha256.ts'
import type { Sessions, Visitor } from './sessions.ts'

const SECRET_BYTES = 32
/** Limit for unused links, and for sessions. The oldest one is evicted. */
const KEPT_MAX = 256

/** Sessions of `shoal dashboard`: each link works once, and all end with the command. */
export class LocalSessions implements Sessions {
  readonly #name: string
  readonly #random: Random
  /** By digest, so that the time of a lookup reveals nothing about a secret. */
  readonly #tokens = new Map<string, () => void>()
  readonly #keys = new Map<string, Visitor>()

  constructor(name: string, random: Random) {
    this.#name = name
    this.#random = random
  }

  createToken(onUsed: () => void = () => {}): string {
    return this.#add(this.#tokens, onUsed)
  }

  open(token: string): Session | undefined {
    const onUsed = this.#tokens.get(digestOf(token))
    if (onUsed === undefined) return undefined
    this.#tokens.delete(digestOf(token))
    onUsed()
    // The daemon applies the rights of the gate's own connection.
    const visitor: Visitor = { name: this.#name, role: 'admin', onEnd: () => () => {} }
    return { Key: this.#add(this.#keys, visitor), Name: visitor.name, Role: 'admin' }
  }

  find(key: string): Visitor | undefined {
    return this.#keys.get(digestOf(key))
  }

  #add<T>(secrets: Map<string, T>, value: T): string {
    const secret = Buffer.from(this.#random.bytes(SECRET_BYTES)).toString('base64url')
    secrets.set(digestOf(secret), value)
    const [oldest = ''] = secrets.keys()
    if (secrets.size > KEPT_MAX) secrets.delete(oldest)
    return secret
  }
}

function digestOf(secret: string): string {
  return sha256(secret).toString('base64')
}
