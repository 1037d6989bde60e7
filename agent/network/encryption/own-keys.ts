import { createPrivateKey, createPublicKey } from 'node:crypto'
import type { TunnelKey } from '../../../src/api/engine/overlay.ts'
import type { Random } from '../../../src/base/random.ts'

/** Key lifetime, the same as for Docker's encrypted overlays. */
export const KEY_LIFE_MS = 12 * 3_600_000
/**
 * WireGuard's UDP ports count down from just below VXLAN's 4789. Each of two key generations needs its own; if one is
 * taken, the next lower is used.
 */
const PORT_MAX = 4788
const PORT_MIN = 4780
/** The ports of both generations, unless other programs have them. */
export const KEY_PORTS: readonly number[] = [PORT_MAX - 1, PORT_MAX]
/** DER prefix of an X25519 private key in PKCS #8 (RFC 8410). */
const PKCS8_PREFIX = Buffer.from('302e020100300506032b656e04220420', 'hex')

export interface OwnKey extends TunnelKey {
  readonly privateKey: string
  /** Time of first use; 0 if this host has not had an encrypted network yet. */
  readonly usedSinceMs: number
}

/** Keys of this host, oldest first: two during a rotation, otherwise one. */
export interface OwnKeys {
  readonly keys: readonly OwnKey[]
  /** Time of the last rotation request that was carried out. */
  readonly renewedForMs: number
}

export function firstKeys(random: Random, nowMs: number): OwnKeys {
  // Guess of the cluster's current generation; the other hosts' tables correct it.
  return { keys: [makeKey(random, Math.floor(nowMs / KEY_LIFE_MS), PORT_MAX)], renewedForMs: nowMs }
}

/**
 * Rotates the keys if that is due. The first host whose key expires starts the next generation, and the others follow
 * when they see it.
 * @param seen newest generation among the other hosts
 * @param renewBeforeMs the managers' rotation request: keys created before this time must be replaced
 */
export function renewKeys(
  ownKeys: OwnKeys,
  { random, nowMs, seen, renewBeforeMs }: { random: Random; nowMs: number; seen: number; renewBeforeMs: number },
): OwnKeys {
  const newest = newestOf(ownKeys)
  const isRequested = renewBeforeMs > ownKeys.renewedForMs && ownKeys.keys.length === 1
  const isOld = newest.usedSinceMs > 0 && nowMs - newest.usedSinceMs > KEY_LIFE_MS
  const generation = Math.max(seen, newest.generation + Number(isOld || isRequested))
  if (generation === newest.generation) return ownKeys
  const next = { ...makeKey(random, generation, freePort([newest.port])), usedSinceMs: nowMs }
  // An unused key can be dropped at once.
  const kept = newest.usedSinceMs === 0 ? [] : [newest]
  return { keys: [...kept, next], renewedForMs: Math.max(ownKeys.renewedForMs, renewBeforeMs) }
}

/** Moves a key to another port because another program uses its port. */
export function withOtherPort(ownKeys: OwnKeys, key: OwnKey): OwnKeys {
  const taken = ownKeys.keys.flatMap(each => (each === key ? [] : [each.port]))
  const port = key.port <= PORT_MIN ? PORT_MAX : freePort(taken, key.port - 1)
  return { ...ownKeys, keys: ownKeys.keys.map(each => (each === key ? { ...key, port } : each)) }
}

export function newestOf({ keys }: OwnKeys): OwnKey {
  const newest = keys.at(-1)
  if (newest === undefined) throw new RangeError('a host has at least one key')
  return newest
}

function freePort(taken: readonly number[], from = PORT_MAX): number {
  return taken.includes(from) ? from - 1 : from
}

function makeKey(random: Random, generation: number, port: number): OwnKey {
  const bytes = random.bytes(32)
  const key = createPrivateKey({ key: Buffer.concat([PKCS8_PREFIX, bytes]), format: 'der', type: 'pkcs8' })
  const { x = '' } = createPublicKey(key).export({ format: 'jwk' })
  return {
    generation,
    port,
    publicKey: Buffer.from(x, 'base64url').toString('base64'),
    privateKey: Buffer.from(bytes).toString('base64'),
    usedSinceMs: 0,
  }
}
