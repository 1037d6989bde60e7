import type { FollowSource } from '../../../api/generated/follow.ts'
import type { StackCommit } from '../../../api/generated/objects.ts'

/** The hidden command that deploys a checkout. It reads a DeployRequest as JSON, and prints a SyncResult. */
export const DEPLOY_CHECKOUT_COMMAND = '__deploy-checkout'
export const OUTPUT_LENGTH_MAX = 16_000
/** Placeholder in `files` for a stack created by Shoal 0.2.0, which did not record the names of Compose files. */
export const ANY_COMPOSE_FILE = '*'

export interface DeployRequest {
  readonly stack: string
  readonly source: FollowSource
  readonly commit: StackCommit
  /** Path of the work tree's root. */
  readonly tree: string
  readonly ageIdentity: string
  readonly registryAuth: string
  readonly missingImage: string
  /** The files that the stack is deployed from; empty before its first deployment. */
  readonly files: readonly string[]
  /** Input digests of the last deployment. A commit that matches one changes nothing and is skipped. */
  readonly digests: readonly string[]
  /** The revision of that deployment, if its sync never finished. A matching commit then takes over its outcome. */
  readonly openRevision?: number
  /** Paths of submodules and Git LFS files, relative to the repository root. */
  readonly unfetched: readonly string[]
}
