import { MANAGER_ADMIN_RPC } from '../api/generated/methods.ts'
import type { Clock } from '../base/clock.ts'
import type { Logger } from '../base/logger.ts'
import { streamOf, type RpcClient } from '../base/rpc.ts'
import { TaskGroup } from '../base/async/task-group.ts'
import type { NodeLock } from './node-lock.ts'

/** Delay before an unresponsive manager is called again. */
const RETRY_MS = 500

/** Dependencies of UnlockKeyWatcher. */
export interface UnlockKeyWatcherParts {
  readonly lock: NodeLock
  /** This host's manager. */
  readonly client: RpcClient
  readonly certificates: { save(): Promise<void>; renew(signal?: AbortSignal): Promise<void> }
  readonly clock: Clock
  readonly logger: Logger
}

/**
 * Follows the cluster's unlock key through this host's manager, and keeps the host's secrets encrypted with it. Runs as
 * long as the manager.
 */
export class UnlockKeyWatcher implements AsyncDisposable {
  readonly #parts: UnlockKeyWatcherParts
  readonly #group: TaskGroup
  /** The running manager has the current node keys. */
  #isTold = false

  constructor(parts: UnlockKeyWatcherParts) {
    this.#parts = parts
    this.#group = new TaskGroup(parts.logger)
  }

  start(): void {
    this.#group.run('follow the unlock key', async signal => this.#follow(signal))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#group[Symbol.asyncDispose]()
  }

  async #follow(signal: AbortSignal): Promise<void> {
    const { client, clock, logger } = this.#parts
    for (;;) {
      this.#isTold = false
      try {
        for await (const { unlockKey } of client.stream(MANAGER_ADMIN_RPC.watchUnlockKey, streamOf({}), { signal }))
          await this.#keep(unlockKey, signal)
      } catch (err) {
        signal.throwIfAborted()
        logger.debug('the unlock key is not followed now; trying again', { err })
      }
      await clock.sleep(RETRY_MS, signal)
    }
  }

  /** Can be interrupted at any point: the next call completes the rest. */
  async #keep(unlockKey: string, signal: AbortSignal): Promise<void> {
    const { lock, client, certificates, logger } = this.#parts
    const [wasSealing, isNew] = [lock.isSealing, !lock.isFor(unlockKey)]
    if (!isNew && !lock.isUnsettled && (this.#isTold || !wasSealing)) return
    if (isNew) lock.change(unlockKey)
    // The manager gets the keys first, because it must be able to read the certificate's key when that is encrypted
    // again.
    const { keys, isSealing } = lock.ring.state
    await client.unary(MANAGER_ADMIN_RPC.useNodeKeys, { keys, sealing: isSealing }, { signal })
    await certificates.save()
    lock.settle()
    this.#isTold = true
    if (isNew)
      logger.info(
        unlockKey === ''
          ? 'autolock is off: this manager starts without an unlock key'
          : 'this manager needs the unlock key of the cluster when it starts again',
      )
    if (wasSealing || unlockKey === '') return
    // Renews the certificate, because its key was on disk in plain text.
    await certificates.renew(signal).catch((err: unknown) => {
      signal.throwIfAborted()
      logger.warn('the certificate could not be renewed after autolock was turned on; it is renewed in time', { err })
    })
  }
}
