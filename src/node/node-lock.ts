import { ShoalError } from '../base/errors.ts'
import type { Random } from '../base/random.ts'
import { parseUnlockKey } from '../ca/unlock-key.ts'
import { KeyRing } from '../platform/storage/key-ring.ts'
import type { LogKey } from '../platform/storage/log-seal.ts'
import { openText, sealText } from '../platform/storage/sealed-text.ts'
import { StateFile } from './state-file.ts'

const KEY_BYTES = 32
const KEY_ID_BYTES = 16
const PLACE = 'lock.json'

/** One of this node's keys, hex and base64. */
interface StoredKey {
  readonly id: string
  readonly key: string
}
/** lock.json: the node's keys, encrypted with the unlock key; in plain text while autolock is being turned off. */
interface LockFile {
  readonly format: 1
  readonly sealed?: string
  readonly keys?: readonly StoredKey[]
}

/**
 * Autolock of this node. Its secrets are encrypted with a node key, and only the node key with the cluster's unlock
 * key, in one file. So a new unlock key is one atomic write, and after a crash either the old or the new one opens
 * everything. A change has two steps: change() adds the new key beside the old ones; settle() removes the old ones when
 * everything uses the new one.
 */
export class NodeLock {
  readonly #file: StateFile<LockFile>
  readonly #random: Random
  readonly ring = new KeyRing()
  #unlockKey = ''
  #isLocked = false

  constructor(path: string, random: Random) {
    this.#file = new StateFile(path)
    this.#random = random
  }

  /** Reads the file, as after a restart. @throws ShoalError `state-file-damaged` */
  load(): void {
    const stored = this.#file.read()
    this.#unlockKey = ''
    this.#isLocked = stored?.sealed !== undefined
    this.ring.use({ keys: (stored?.keys ?? []).map(decoded), isSealing: false })
  }

  /** Drops the keys from memory, and leaves the file alone. */
  clear(): void {
    this.#unlockKey = ''
    this.#isLocked = false
    this.ring.use({ keys: [], isSealing: false })
  }

  /** True when the node's secrets need unlock() first. */
  get isLocked(): boolean {
    return this.#isLocked
  }
  /** True when a restart will need the unlock key. */
  get isSealing(): boolean {
    return this.#isLocked || this.ring.state.isSealing
  }
  /** True when secrets may still use an old key: settle() is due. */
  get isUnsettled(): boolean {
    return this.ring.state.keys.length > (this.ring.state.isSealing ? 1 : 0)
  }

  /**
   * Decrypts the node's keys.
   * @throws ShoalError `invalid-unlock-key` (invalid-argument), `wrong-unlock-key` (unauthenticated), with Docker's
   * messages
   */
  unlock(unlockKey: string): void {
    const kek = sealingKey(unlockKey)
    const sealed = this.#file.read()?.sealed
    if (sealed === undefined) return
    let opened: string
    try {
      opened = openText([kek], sealed, PLACE)
    } catch (cause) {
      throw new ShoalError('unauthenticated', 'wrong-unlock-key', 'swarm could not be unlocked: invalid key provided', {
        cause,
      })
    }
    this.ring.use({ keys: (JSON.parse(opened) as readonly StoredKey[]).map(decoded), isSealing: true })
    this.#unlockKey = unlockKey
    this.#isLocked = false
  }

  /** Initializes the lock of a node without secrets, and removes that of an unfinished join. */
  begin(unlockKey: string): void {
    this.clear()
    this.change(unlockKey)
    this.settle()
  }

  /** Whether the unlock key is already in use, and change() unnecessary. */
  isFor(unlockKey: string): boolean {
    return !this.#isLocked && unlockKey === this.#unlockKey
  }

  /**
   * Creates a new node key under this unlock key; '' turns encryption off. Durable when it returns. Old keys still
   * decrypt.
   */
  change(unlockKey: string): void {
    const { keys } = this.ring.state
    if (unlockKey === '') {
      if (keys.length > 0) this.#file.write({ format: 1, keys: keys.map(encoded) })
      this.ring.use({ keys, isSealing: false })
    } else {
      const own: LogKey = {
        id: Buffer.from(this.#random.bytes(KEY_ID_BYTES)).toString('hex'),
        key: this.#random.bytes(KEY_BYTES),
      }
      const next = [own, ...keys]
      this.#write(unlockKey, next)
      this.ring.use({ keys: next, isSealing: true })
    }
    this.#unlockKey = unlockKey
  }

  /** Removes the old keys once everything uses the new one. Without an unlock key, removes the file. */
  settle(): void {
    const {
      keys: [current],
      isSealing,
    } = this.ring.state
    if (!isSealing || current === undefined) {
      this.#file.remove()
      this.ring.use({ keys: [], isSealing: false })
      return
    }
    if (!this.isUnsettled) return
    this.#write(this.#unlockKey, [current])
    this.ring.use({ keys: [current], isSealing })
  }

  #write(unlockKey: string, keys: readonly LogKey[]): void {
    this.#file.write({ format: 1, sealed: sealText(sealingKey(unlockKey), JSON.stringify(keys.map(encoded)), PLACE) })
  }
}

/** The unlock key needs no id, because it opens one file. */
function sealingKey(unlockKey: string): LogKey {
  return { id: 'unlock-key', key: parseUnlockKey(unlockKey) }
}
function encoded({ id, key }: LogKey): StoredKey {
  return { id, key: Buffer.from(key).toString('base64') }
}
function decoded({ id, key }: StoredKey): LogKey {
  return { id, key: Uint8Array.from(Buffer.from(key, 'base64')) }
}
