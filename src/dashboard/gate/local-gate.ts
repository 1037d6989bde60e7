import type { Session } from '../../api/dashboard/access.ts'
import type { Random } from '../../base/random.ts'
import type { ApiClient } from '../../client/api-client.ts'
import { sha256 } from '../../system/sha256.ts'
import { Gate, isSignOut, type Pass } from './gate.ts'
import { proxyTo } from './proxy.ts'
import type { Sessions, Visitor } from './sessions.ts'

const LOOPBACK = '127.0.0.1'

const SECRET_BYTES = 32
/** Limit for unused links, and for sessions. The oldest one is evicted. */
const KEPT_MAX = 256

export interface LocalGate extends AsyncDisposable {
  readonly port: number
  /** A new link that works once. */
  createLink(onUsed?: () => void): string
}

export interface LocalGateDeps {
  readonly api: ApiClient
  readonly pageFolder: string
  /** The user name that sessions get. */
  readonly user: string
  readonly random: Random
  /** 0: any free one. */
  readonly port: number
}

/** The gate of `shoal dashboard`, on the loopback interface. @throws ShoalError `address-in-use` */
export async function openLocalGate({ api, pageFolder, user, random, ...parts }: LocalGateDeps): Promise<LocalGate> {
  const sessions = new LocalSessions(user, random)
  const isOwnName = (name: string): boolean => name === LOOPBACK || name === 'localhost'
  const proxy = proxyTo(api)
  const pass: Pass = async (incoming, response, visitor) => {
    if (!isSignOut(incoming)) return proxy(incoming, response, visitor)
    sessions.close(visitor)
    response.writeHead(204).end()
  }
  const gate = new Gate({ sessions, pageFolder, isOwnName, pass })
  const port = await gate.listen(LOOPBACK, parts.port)
  return {
    port,
    createLink: onUsed => `http://${LOOPBACK}:${port}/#${sessions.createToken(onUsed)}`,
    [Symbol.asyncDispose]: async () => gate[Symbol.asyncDispose](),
  }
}

/** Sessions of `shoal dashboard`: each link works once, and all end with the command. */
class LocalSessions implements Sessions {
  readonly #name: string
  readonly #random: Random
  /** By digest, so that the time of a lookup reveals nothing about a secret. */
  readonly #tokens = new Map<string, () => void>()
  readonly #keys = new Map<string, Visitor>()
  /** What ends each open request, and whose it is. */
  readonly #requests = new Map<() => void, Visitor>()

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
    // 'admin' grants nothing extra: the daemon authorizes each request by the role of the gate's own connection to it.
    const visitor: Visitor = {
      name: this.#name,
      role: 'admin',
      onEnd: end => {
        this.#requests.set(end, visitor)
        return () => this.#requests.delete(end)
      },
    }
    return { Key: this.#add(this.#keys, visitor), Name: visitor.name, Role: 'admin' }
  }

  find(key: string): Visitor | undefined {
    return this.#keys.get(digestOf(key))
  }

  /** Ends a session and its open requests. */
  close(visitor: Visitor): void {
    for (const [digest, holder] of this.#keys) if (holder === visitor) this.#keys.delete(digest)
    for (const [end, holder] of this.#requests) if (holder === visitor) end()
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
