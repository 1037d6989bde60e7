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
  /** Deploys without the backup before a migration. Absent up to 0.4.0. */
  readonly NoBackup?: boolean
  readonly IntervalSeconds: number
}

/** Body of PUT /shoal/stacks/{name}/follow. Omitted options are reset to defaults; omitted credentials are kept. */
export interface FollowRequest extends Partial<FollowOptions> {
  /** `URL[#BRANCH[:FOLDER]]` */
  readonly Repository: string
  readonly Username?: string
  readonly Password?: string
  /** CA certificates for the git server, in PEM. */
  readonly CACertificates?: string
  /** Lines of OpenSSH's known_hosts. */
  readonly KnownHosts?: string
  /** Replaces the pinned SSH host keys with the server's current keys. */
  readonly NewHostKey?: boolean
  /** `auths` of docker's config.json, as text. */
  readonly RegistryAuth?: string
}

export interface FollowResponse extends FollowJson {
  /** The URL for push webhooks; only a path if the dashboard has no public address. */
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
  /** Why the stack differs from the branch; empty if it is in sync. */
  readonly Reason: string
  readonly Remedy: string
  /** The newest commit that was tried. */
  readonly Head?: StackCommit
  /** The currently deployed commit. */
  readonly Deployed?: StackCommit
  /** Objects that were changed outside git, such as `service shop_web`. */
  readonly Drift: readonly string[]
  /** The tail of the last attempt's output. Hidden from the viewer and operator roles. */
  readonly Output?: string
  readonly RetryAt?: string
  /** Number of polls of the branch since the current leader was elected. */
  readonly Checks: number
  readonly CheckedAt?: string
  /** Number of the latest finished sync request. `Refusal` says why that request was rejected, if it was. */
  readonly Answered: number
  readonly Refusal: string
  /** The public half of the SSH deploy key. */
  readonly DeployKey: string
  /** Types and fingerprints of the pinned SSH host keys. */
  readonly HostKeys: readonly string[]
  readonly AgeRecipient: string
}

/** Body of POST /shoal/stacks/{name}/sync. */
export interface SyncRequest {
  /** Refuse unless the branch is at this commit: at least seven digits. */
  readonly Commit?: string
  readonly Prune?: boolean
  readonly Yes?: boolean
  readonly NoBackup?: boolean
}

/** Identifies a sync request. The sync has finished once `FollowJson.Answered` reaches this number. */
export interface SyncResponse {
  readonly Number: number
}

export function shortId({ ID }: Pick<StackCommit, 'ID'>): string {
  return ID.slice(0, 7)
}

declare module '../../../api/engine/answers.ts' {
  interface Answers {
    'GET /shoal/follows': readonly FollowJson[]
    'GET /shoal/stacks/{name}/follow': FollowJson
    'PUT /shoal/stacks/{name}/follow': FollowResponse
    'DELETE /shoal/stacks/{name}/follow': void
    'POST /shoal/stacks/{name}/sync': SyncResponse
  }
}
