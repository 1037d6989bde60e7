/** Shoal extension: stacks that follow a git repository. */
import type { StackCommit } from '../../../api/engine/stack-json.ts'

export const FOLLOWS_PATH = '/shoal/follows'

/** How a commit is deployed. */
export interface FollowOptions {
  /** These four are the flags of `shoal up`. Paths start at the followed folder. */
  readonly Files: readonly string[]
  readonly EnvFiles: readonly string[]
  readonly Profiles: readonly string[]
  readonly Hosts: readonly string[]
  readonly Prune: boolean
  readonly Yes: boolean
  /** Deploys as an admin, and not as a deployer of this stack. */
  readonly Trusted: boolean
  readonly PlanOnly: boolean
  readonly AllowIncomplete: boolean
  readonly IntervalSeconds: number
}

/** Body of PUT /shoal/stacks/{name}/follow. Absent options have their defaults; absent credentials stay. */
export interface FollowRequest extends Partial<FollowOptions> {
  /** `URL[#BRANCH[:FOLDER]]` */
  readonly Repository: string
  readonly Username?: string
  readonly Password?: string
  /** PEM. */
  readonly CACertificates?: string
  /** Lines of OpenSSH's known_hosts. */
  readonly KnownHosts?: string
  /** Pins the host keys that the server shows now, in place of the known ones. */
  readonly NewHostKey?: boolean
  /** `auths` of docker's config.json, as text. */
  readonly RegistryAuth?: string
}

export interface FollowResponse extends FollowJson {
  /** Only the path, if no dashboard has an address. */
  readonly WebhookURL: string
  readonly WebhookSecret: string
}

export type FollowState =
  | 'pending'
  | 'syncing'
  | 'synced'
  | 'paused'
  | 'planned'
  | 'drifted'
  | 'held'
  | 'unconfirmed'
  | 'failed'
  | 'rolled back'
  | 'unreachable'

/** GET /shoal/stacks/{name}/follow, and a row of GET /shoal/follows. */
export interface FollowJson extends FollowOptions {
  readonly Stack: string
  readonly Repository: string
  readonly State: FollowState
  /** Why the stack is not as the branch has it; empty if it is. */
  readonly Reason: string
  readonly Remedy: string
  /** The newest commit that was tried. */
  readonly Head?: StackCommit
  /** The commit that the stack is at. */
  readonly Deployed?: StackCommit
  /** Objects that were changed by other means, such as `service shop_web`. */
  readonly Drift: readonly string[]
  /** The end of what the last attempt has printed. Viewers and operators do not get it. */
  readonly Output?: string
  readonly RetryAt?: string
  /** Looks at the branch since the leader began. */
  readonly Checks: number
  readonly CheckedAt?: string
  /** The number of the last sync that has ended, and why that one was not carried out. */
  readonly Answered: number
  readonly Refusal: string
  /** Public. */
  readonly DeployKey: string
  /** Types and fingerprints of the pinned keys. */
  readonly HostKeys: readonly string[]
  readonly AgeRecipient: string
}

/** Body of POST /shoal/stacks/{name}/sync. */
export interface SyncRequest {
  /** Refuse unless the branch is at this commit: at least seven digits. */
  readonly Commit?: string
  readonly Prune?: boolean
  readonly Yes?: boolean
}

/** The sync has ended once `Answered` has reached its number. */
export interface SyncResponse {
  readonly Number: number
}

export function shortId({ ID }: Pick<StackCommit, 'ID'>): string {
  return ID.slice(0, 7)
}
