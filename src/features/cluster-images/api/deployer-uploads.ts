import type { PushedImage } from '../../../api/generated/objects.ts'
import { isInScope, type StackScope, checkInScope, outOfScope } from '../../../api/swarm/stack-scope.ts'
import type { Clock } from '../../../base/clock.ts'
import { ShoalError } from '../../../base/errors.ts'
import { binarySize } from '../../../base/human-size.ts'
import type { ApiRequest } from '../../../http/server/api-request.ts'
import { scopeOf } from '../../../http/server/caller.ts'
import { LEASE_MS, type ImageBlobs } from '../node/image-blobs.ts'

const STACK_NAME = /^[\w.-]{1,255}$/

/** Of a manager's disk, for the images of one deployer's stacks. */
const DISK_QUOTA_FRACTION = 0.25
/** Blobs of one deployer that are in no image yet. An image has up to 125 layers, and four are stored at once. */
const PENDING_MAX = 1_000

/** A deployer that stores an image for one of its stacks. */
export interface Deployer {
  readonly scope: StackScope
  readonly stack: string
}

/** Writes a blob. @throws ShoalError `no-space-for-image` (resource-exhausted), `blob-mismatch` */
export type WriteBlob = (digest: string, chunks: AsyncIterable<Uint8Array>) => Promise<void>

interface PendingUpload {
  readonly stack: string
  readonly digest: string
  readonly endMs: number
  /** On the disk, so far. */
  bytes: number
  isComplete: boolean
}

/** What deployers have sent to this manager, and their share of its disk. */
export class DeployerUploads {
  readonly #blobs: ImageBlobs
  readonly #clock: Clock
  /** Blobs from their first byte until an image has them, or their lease ends. */
  readonly #pending = new Set<PendingUpload>()

  constructor(blobs: ImageBlobs, clock: Clock) {
    this.#blobs = blobs
    this.#clock = clock
  }

  /** Knowing a digest is not enough: the blob may be another stack's. */
  hasUploaded(stack: string, digest: string): boolean {
    return this.#unexpired().some(each => each.stack === stack && each.digest === digest && each.isComplete)
  }

  /** From now on the catalog counts these blobs. */
  clearPending(stack: string, digests: readonly string[]): void {
    for (const each of this.#pending)
      if (each.stack === stack && each.isComplete && digests.includes(each.digest)) this.#pending.delete(each)
  }

  /** For the blobs of one request. @param images the catalog */
  writer({ scope, stack }: Deployer, images: readonly PushedImage[]): WriteBlob {
    const blobs = this.#blobs
    let measured: Promise<readonly [number, number]> | undefined
    const own = images.filter(({ owner }) => isInScope(scope, owner?.stack))
    const pending = (): readonly PendingUpload[] => this.#unexpired().filter(each => isInScope(scope, each.stack))
    return async (digest, chunks) => {
      const [storedBytes, diskBytes] = await (measured ??= Promise.all([blobs.bytesOf(own), blobs.folder.diskBytes()]))
      const quotaBytes = diskBytes * DISK_QUOTA_FRACTION
      // Checks the digest's form before it is kept.
      await blobs.folder.sizeOf(digest)
      if (pending().length >= PENDING_MAX) throw quotaExceeded(scope, `${PENDING_MAX} uploads that are in no image`)
      const entry = { stack, digest, endMs: this.#clock.monotonicMs() + LEASE_MS, bytes: 0, isComplete: false }
      async function* counted(): AsyncIterable<Uint8Array> {
        for await (const chunk of chunks) {
          entry.bytes += chunk.length
          if (pending().reduce((sum, { bytes }) => sum + bytes, storedBytes) > quotaBytes)
            throw quotaExceeded(scope, `${binarySize(quotaBytes, 4)} of images, a quarter of the manager's disk`)
          yield chunk
        }
      }
      this.#pending.add(entry)
      blobs.lease(digest)
      try {
        await blobs.folder.write(digest, counted())
        this.clearPending(stack, [digest])
        entry.isComplete = true
      } finally {
        if (!entry.isComplete) entry.bytes = 0
      }
    }
  }

  #unexpired(): readonly PendingUpload[] {
    const nowMs = this.#clock.monotonicMs()
    for (const each of this.#pending) if (each.endMs < nowMs) this.#pending.delete(each)
    return [...this.#pending]
  }
}

function quotaExceeded(scope: StackScope, limit: string): ShoalError {
  return new ShoalError(
    'resource-exhausted',
    'no-space-for-image',
    `a deployer of ${scope.join(', ')} may have ${limit}; remove stacks or previews, or ask an admin for ` +
      '"shoal machine rmi". Uploads of failed deployments count for six hours',
  )
}

/** @throws ShoalError `bad-parameter` (invalid-argument) */
export function readStack(text = ''): string {
  if (STACK_NAME.test(text)) return text
  throw new ShoalError('invalid-argument', 'bad-parameter', 'Stack must be the name of a stack')
}

/** Undefined for an admin. @throws ShoalError `out-of-scope` (permission-denied) unless the stack is the caller's */
export function deployerOf(request: Pick<ApiRequest, 'caller'>, stack = ''): Deployer | undefined {
  const scope = scopeOf(request)
  if (scope === undefined) return undefined
  if (stack === '') throw outOfScope('a deployer builds and stores images only for a stack, with "shoal up"')
  checkInScope(scope, readStack(stack))
  return { scope, stack }
}
