import type { HttpRoute } from '../../../../api/swarm/http/http-route.ts'
import { sha256Hex } from '../../../../system/sha256.ts'
import type { ServerGroup } from './proxy-servers.ts'

/**
 * For sections that the proxy itself asks: HAProxy 2.6 does not tell idle connections to different sockets apart, and
 * would send the next question to any of them.
 */
export const NO_REUSE = 'option httpclose'

/** Name and hashed password. */
export interface User {
  readonly name: string
  readonly hash: string
}

/** A service that is asked about requests. */
export interface Decider extends ServerGroup {
  readonly protocol: HttpRoute['protocol']
}

/** Files and sections that the rules of backends refer to. Equal ones are there once. */
export class SharedParts {
  readonly folder: string
  readonly files = new Map<string, string>()
  /** Lists of users, by their digest. */
  readonly logins = new Map<string, readonly User[]>()
  /** Services that decide about requests, by the name of their backend. */
  readonly deciders = new Map<string, Decider>()

  constructor(folder: string) {
    this.folder = folder
  }

  /** A list of words for `-f`; returns its path. */
  list(kind: string, words: readonly string[]): string {
    const text = words.map(word => `${word}\n`).join('')
    const name = `${kind}-${shortDigest(text)}.list`
    this.files.set(name, text)
    return `${this.folder}/${name}`
  }

  /** Address of a socket within this proxy; the network namespace is its own. */
  socket(name: string): string {
    return `abns@shoal-${shortDigest(this.folder)}-${name}`
  }
}

export function shortDigest(text: string): string {
  return sha256Hex(text).slice(0, 16)
}

/** The text of a file with these lines. */
export function lines(texts: readonly string[]): string {
  return texts.map(text => `${text}\n`).join('')
}
