import type { FollowSource } from './follow.ts'
import type { StackCommit } from './objects.ts'

/** The hidden command that deploys a checkout. It reads a CheckoutOrder as JSON, and prints a SyncResult. */
export const CHECKOUT_COMMAND = '__deploy-checkout'
export const OUTPUT_LENGTH_MAX = 16_000

export interface CheckoutOrder {
  readonly stack: string
  readonly source: FollowSource
  readonly commit: StackCommit
  /** The top of the repository. */
  readonly tree: string
  readonly ageIdentity: string
  readonly registryAuth: string
  readonly missingImage: string
}
