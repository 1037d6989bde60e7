import type { Random } from '../../base/random.ts'
import type { ApiClient } from '../../client/api-client.ts'
import { Gate } from './gate.ts'
import { LocalSessions } from './local-sessions.ts'
import { proxyTo } from './proxy.ts'

const LOOPBACK = '127.0.0.1'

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
  const gate = new Gate({ sessions, pageFolder, isOwnName, pass: proxyTo(api) })
  const port = await gate.listen(LOOPBACK, parts.port)
  return {
    port,
    createLink: onUsed => `http://${LOOPBACK}:${port}/#${sessions.createToken(onUsed)}`,
    [Symbol.asyncDispose]: async () => gate[Symbol.asyncDispose](),
  }
}
