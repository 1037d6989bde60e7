import type { IncomingMessage } from 'node:http'
import type { Socket } from 'node:net'
import type { TLSSocket } from 'node:tls'
import { loadPeerUser } from '../../../agent/kernel/linux/peer-user.ts'
import { VIA_HEADER, type Role } from '../../api/dashboard/access.ts'
import { descriptorOf } from '../../base/descriptors.ts'
import type { Caller } from '../../http/server/caller.ts'
import { readHostText } from '../config/user-namespaces.ts'

/** Size of the uid-to-name cache. A new or renamed user's name shows once it overflows, or after a restart. */
const USER_CACHE_MAX = 64

/** Identifies the callers of each kind of listener. Names and roles come from the connection, never from a header. */
export class Callers {
  readonly #roles: () => Readonly<Record<string, Role>>
  readonly #peerUser = loadPeerUser()
  readonly #certificateNames = new WeakMap<Socket, string>()
  readonly #userNames = new Map<number, string>()

  /** @param roles by certificate name, `*` for all others; empty: all are admins */
  constructor(roles: () => Readonly<Record<string, Role>>) {
    this.#roles = roles
  }

  readonly ofSocket = (incoming: IncomingMessage): Caller => ({
    role: 'admin',
    via: viaOf(incoming, 'socket'),
    name: () => this.#userOf(incoming.socket),
  })

  /** For a TCP listener that verifies no client certificates. */
  readonly ofAddress = (incoming: IncomingMessage): Caller => ({
    role: Object.keys(this.#roles()).length === 0 ? 'admin' : undefined,
    via: viaOf(incoming, 'tcp'),
    name: () => incoming.socket.remoteAddress ?? 'unknown',
  })

  readonly ofCertificate = (incoming: IncomingMessage): Caller => {
    const name = (): string => this.#certificateNameOf(incoming.socket as TLSSocket)
    const roles = this.#roles()
    const role = Object.keys(roles).length === 0 ? 'admin' : roles[Object.hasOwn(roles, name()) ? name() : '*']
    return { role, via: role === 'admin' ? viaOf(incoming, 'tcp') : 'tcp', name }
  }

  #certificateNameOf(socket: TLSSocket): string {
    let name = this.#certificateNames.get(socket)
    if (name === undefined) {
      // A closed socket has no certificate, and a subject may have no common name or several.
      const certificate = socket.getPeerCertificate() as { readonly subject?: { readonly CN?: unknown } } | null
      name = typeof certificate?.subject?.CN === 'string' ? certificate.subject.CN : ''
      this.#certificateNames.set(socket, name)
    }
    return name
  }

  #userOf(socket: Socket): string {
    const fd = descriptorOf(socket)
    const uid = fd === undefined ? undefined : this.#peerUser(fd)
    if (uid === undefined) return 'unknown'
    let name = this.#userNames.get(uid)
    if (name === undefined) {
      name = new RegExp(`^([^:\n]+):[^:\n]*:${uid}:`, 'm').exec(readHostText('/etc/passwd'))?.[1] ?? `uid:${uid}`
      if (this.#userNames.size >= USER_CACHE_MAX) this.#userNames.clear()
      this.#userNames.set(uid, name)
    }
    return name
  }
}

/**
 * The audit log's `via`: the listener, plus "+dashboard" if a header says so. The listener is always included, so that
 * a client cannot use the header to pose as a session of the daemon's own gate.
 */
function viaOf({ headers }: IncomingMessage, listener: string): string {
  return headers[VIA_HEADER] === 'dashboard' ? `${listener}+dashboard` : listener
}
