import type { PushedImage } from '../../../api/generated/objects.ts'
import { isInScope, type StackScope, checkInScope, outOfScope } from '../../../api/swarm/stack-scope.ts'
import type { Clock } from '../../../base/clock.ts'
import { ShoalError } from '../../../base/errors.ts'
import { binarySize } from '../../../base/human-size.ts'
import type { ApiRequest } from '../../../http/server/api-request.ts'
import { scopeOf } from '../../../http/server/caller.ts'
import { UNFINISHED_PUSH_TTL_MS, type ImageBlobs } from '../node/image-blobs.ts'

const STACK_NAME = /^[\w.-]{1,255}$/

/** Fraction of a manager's disk that the images of one deployer's stacks may use. */
const DISK_FRACTION_PER_DEPLOYER = 0.25
/**
 * Maximum number of a deployer's uploaded blobs that belong to no image yet. An image has up to 125 layers, and four
 * images are stored concurrently.
 */
const PENDING_BLOBS_PER_DEPLOYER_MAX = 1_000

/** A caller with the deployer role, which is limited to certain stacks, and the stack that it stores an image for. */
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
  /** Bytes written to disk so far. */
  bytes: number
  isComplete: boolean
}

/** Tracks the blobs that deployers upload to this manager, and enforces their disk quota. */
export class DeployerUploads {
  readonly #blobs: ImageBlobs
  readonly #clock: Clock
  /** Uploads, tracked from their first byte until an image references them or their lease expires. */
  readonly #pending = new Set<PendingUpload>()

  constructor(blobs: ImageBlobs, clock: Clock) {
    this.#blobs = blobs
    this.#clock = clock
  }

  /** Whether this stack uploaded the blob. Knowing a digest proves nothing: the blob may be another stack's. */
  hasUploaded(stack: string, digest: string): boolean {
    return this.#unexpired().some(each => each.stack === stack && each.digest === digest && each.isComplete)
  }

  /** Stops tracking finished uploads, once the image catalog counts them against the quota. */
  clearPending(stack: string, digests: readonly string[]): void {
    for (const each of this.#pending)
      if (each.stack === stack && each.isComplete && digests.includes(each.digest)) this.#pending.delete(each)
  }

  /** Returns a blob writer for one request, which enforces the deployer's quota. @param images the image catalog */
  writer({ scope, stack }: Deployer, images: readonly PushedImage[]): WriteBlob {
    const blobs = this.#blobs
    let measured: Promise<readonly [number, number]> | undefined
    const own = images.filter(({ owner }) => isInScope(scope, owner?.stack))
    const pending = (): readonly PendingUpload[] => this.#unexpired().filter(each => isInScope(scope, each.stack))
    return async (digest, chunks) => {
      const [storedBytes, diskBytes] = await (measured ??= Promise.all([blobs.bytesOf(own), blobs.folder.diskBytes()]))
      const quotaBytes = diskBytes * DISK_FRACTION_PER_DEPLOYER
      // Called only to validate the digest before it is stored.
      await blobs.folder.sizeOf(digest)
      if (pending().length >= PENDING_BLOBS_PER_DEPLOYER_MAX)
        throw quotaExceeded(scope, `${PENDING_BLOBS_PER_DEPLOYER_MAX} uploads that are in no image`)
      const entry = {
        stack,
        digest,
        endMs: this.#clock.monotonicMs() + UNFINISHED_PUSH_TTL_MS,
        bytes: 0,
        isComplete: false,
      }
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

/** Validates a stack name. @throws ShoalError `bad-parameter` (invalid-argument) */
export function parseStackName(text = ''): string {
  if (STACK_NAME.test(text)) return text
  throw new ShoalError('invalid-argument', 'bad-parameter', 'Stack must be the name of a stack')
}

/**
 * Returns the caller as a deployer of the stack, or undefined for an admin.
 * @throws ShoalError `out-of-scope` (permission-denied) if the caller has no access to the stack
 */
export function authorizeIfDeployer(request: Pick<ApiRequest, 'caller'>, stack = ''): Deployer | undefined {
  const scope = scopeOf(request)
  if (scope === undefined) return undefined
  if (stack === '') throw outOfScope('a deployer builds and stores images only for a stack, with "shoal up"')
  checkInScope(scope, parseStackName(stack))
  return { scope, stack }
}
