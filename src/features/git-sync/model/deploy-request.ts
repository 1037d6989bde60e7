import type { FollowSource } from '../../../api/generated/follow.ts'
import type { StackCommit } from '../../../api/generated/objects.ts'

/** The hidden command that deploys a checkout. It reads a CheckoutOrder as JSON, and prints a SyncResult. */
export const CHECKOUT_COMMAND = '__deploy-checkout'
export const OUTPUT_LENGTH_MAX = 16_000
/** In `files`, for a stack of 0.2.0 whose record does not name its Compose files. */
export const ANY_COMPOSE_FILE = '*'

export interface DeployRequest {
  readonly stack: string
  readonly source: FollowSource
  readonly commit: StackCommit
  /** The top of the repository. */
  readonly tree: string
  readonly ageIdentity: string
  readonly registryAuth: string
  readonly missingImage: string
  /** The files that the stack is deployed from; empty before its first deployment. */
  readonly files: readonly string[]
  /** A commit that has one of these digests does not change the stack, and is not deployed. */
  readonly digests: readonly string[]
  /** Submodules and files of Git LFS, from the top of the repository. */
  readonly unfetched: readonly string[]
}
