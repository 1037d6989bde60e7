/** Shoal extension: bodies of the routes under /shoal/stacks. */
import type { NetworkCreateRequest, VolumeCreateOptions } from './engine-json.ts'
import type { PortCheckJson } from './port-check.ts'
import type { Config, ConfigSpec, RolloutOutcome, Secret, SecretSpec, ServiceSpec } from './swarm-json.ts'

/**
 * The complete content of a stack. Objects have their full names ("shop_db") and the label
 * `com.docker.stack.namespace`. Services refer to networks (`Networks[].Target`), secrets (`SecretName`) and configs
 * (`ConfigName`) by name, in this request or in the cluster; the managers resolve the ids.
 */
export interface StackRequest {
  readonly Networks?: readonly NetworkCreateRequest[] | null
  readonly Secrets?: readonly SecretSpec[] | null
  readonly Configs?: readonly ConfigSpec[] | null
  /** Cluster volumes, which are created if they are missing, and never changed or removed. */
  readonly Volumes?: readonly VolumeCreateOptions[] | null
  readonly Services?: readonly ServiceSpec[] | null
  /** The names of the file's other services, such as those of inactive profiles. Prune keeps them. */
  readonly SkippedServices?: readonly string[] | null
  /** The canonical stack file, stored in the revision. Must not contain secret data. */
  readonly File?: string
  /** Stored in the revision. */
  readonly Commit?: StackCommit
  /** Stored in the revision. */
  readonly Origin?: StackOrigin
}

/** Where `shoal up` ran, as reported by the client. Any string may be empty. */
export interface StackOrigin {
  /** The remote of the git checkout, without scheme and credentials: "github.com/acme/shop". */
  readonly Repository: string
  /** The Compose file's folder, relative to the checkout. */
  readonly Folder: string
  readonly Commit: string
  /** The first line of the commit's message. */
  readonly Subject?: string | undefined
  /** The checkout has changes that the commit lacks. */
  readonly Modified: boolean
  readonly Person: string
  /** The names of the variables that the files used and that had a value. */
  readonly Variables: readonly string[]
}

/** A sticky volume that has no files on any node. */
export interface NewVolume {
  readonly Name: string
  /** The node that its first task would go to; empty if that is not known. */
  readonly NodeID: string
  readonly Hostname: string
  /** A node has an empty volume of that name. */
  readonly Exists: boolean
}

/** The commit of git that a stack was made from. */
export interface StackCommit {
  readonly ID: string
  /** The first line of its message. */
  readonly Subject: string
  /** Only for a followed stack: the Compose files, and digests of all the stack's inputs. */
  readonly Inputs?: { readonly Files?: readonly string[]; readonly Digests?: readonly string[] }
}

/** Body of POST /shoal/stacks/{name}/plan and /deploy. */
export interface StackDeployRequest extends StackRequest {
  /** Remove services of the stack that are not in the request. */
  readonly Prune?: boolean
  /** Registry credentials by service name, encoded as in the header X-Registry-Auth. */
  readonly RegistryAuth?: Readonly<Record<string, string>> | null
  /** `StackPlan.ID`: refuse the deployment if the plan has changed. Only for /deploy. */
  readonly PlanID?: string
  /** The client watches the rollout and reports to /rollout. Other clients wait meanwhile. */
  readonly Watched?: boolean
  /** The revision succeeds only if the routes and published ports of these services answer. */
  readonly CheckAddresses?: boolean
  /** What the leader does if the revision fails. `rollback-or-remove` removes the stack if its first revision fails. */
  readonly OnFailure?: 'rollback' | 'rollback-or-remove'
}

/**
 * Body of POST /shoal/stacks/{name}/rollout. A client repeats `watching` as a heartbeat, and ends with `succeeded`, or
 * with `left` if it stops watching without success.
 */
export interface RolloutReport {
  readonly Revision: number
  readonly State: 'watching' | 'succeeded' | 'left'
}

/** Response of /rollout. */
export interface RolloutAnswer {
  /** The newest revision that a client has deployed after the reported one; 0: none. */
  readonly ReplacedBy: number
}

/** Body of POST /shoal/stacks/{name}/rollback. */
export interface StackRollbackRequest {
  /** The revision to restore. Absent: the newest good revision before the latest deployment. */
  readonly Revision?: number
  readonly PlanID?: string
  /** The last deployment has failed: the rollback is reported as a trouble. */
  readonly AfterFailure?: boolean
  /** All secrets keep their present values. A leader whose plans have no `Target` cannot do that. */
  readonly KeepSecrets?: boolean
}

export type StackObjectKind = 'network' | 'secret' | 'config' | 'volume' | 'service'
export type StackAction = 'create' | 'update' | 'remove' | 'none'

/** Old and new value as JSON; absent: none. Secret data and decrypted values read "(hidden)". */
export interface StackFieldChange {
  /** Path in the Engine API's JSON: "TaskTemplate.ContainerSpec.Image". */
  readonly Path: string
  readonly Before?: unknown
  readonly After?: unknown
}

export interface StackChange {
  readonly Kind: StackObjectKind
  /** Full name in the cluster. */
  readonly Name: string
  readonly Action: StackAction
  readonly Fields: readonly StackFieldChange[]
  /** Only for services: number of running tasks that are replaced or stopped. */
  readonly Restarts?: number
  /** Only for services: nodes for the new tasks. */
  readonly Nodes?: readonly { readonly Hostname: string; readonly Tasks: number }[]
  /** Only for services, in plans: what happens to the data of their sticky volumes. */
  readonly Volumes?: readonly string[]
  /** Warnings, and why some new tasks cannot be placed now. */
  readonly Problems?: readonly string[]
}

/** Response of /plan. */
export interface StackPlan {
  /** Identifies the plan. Changes with the request, and with everything that the plan touches. */
  readonly ID: string
  readonly Name: string
  /** The newest revision; 0: none. */
  readonly Revision: number
  readonly HasChanges: boolean
  readonly Changes: readonly StackChange[]
  /** Absent if the leader is older than 0.3.0. */
  readonly NewVolumes?: readonly NewVolume[]
  /** The programs from which it would take a port, which `Problems` names too. Absent if there is nothing to say. */
  readonly Ports?: PortCheckJson
  /** A client is watching a rollout of this stack. */
  readonly Watched?: boolean
  /** For a rollback: the revision that it restores. Absent if the leader is older than 0.5.0. */
  readonly Target?: { readonly Revision: number; readonly Commit?: StackCommit | undefined }
  /** Only from /file: warnings about Compose keys that have no effect, and about images without a digest. */
  readonly Warnings?: readonly string[]
}

/** Response of /deploy and /rollback. */
export interface StackDeployed {
  readonly Name: string
  /** The newest revision; unchanged if nothing was deployed. */
  readonly Revision: number
  readonly HasChanges: boolean
  readonly Changes: readonly StackChange[]
  /** As in StackPlan. */
  readonly Warnings?: readonly string[]
  /** All services of the stack, in the order of the request. */
  readonly Services: readonly { readonly ID: string; readonly Name: string }[]
}

/** Response of GET /shoal/stacks/{name}/diff?from=1&to=2. */
export interface StackDiff {
  readonly Name: string
  readonly From: number
  readonly To: number
  readonly Changes: readonly StackChange[]
}

/** Row of GET /shoal/stacks. */
export interface StackSummary {
  readonly Name: string
  readonly Services: number
  /** 0: none is stored yet. */
  readonly Revision: number
  readonly UpdatedAt?: string
  readonly RunningTasks: number
  readonly DesiredTasks: number
}

/** Row of GET /shoal/stacks/{name}/revisions, newest first. */
export interface StackRevision {
  readonly Number: number
  readonly CreatedAt: string
  /** The deploying client's User-Agent, or "dashboard (PERSON)". */
  readonly Client: string
  /** "rollback to 3", or a note that another client deployed the stack. */
  readonly Message: string
  readonly File: string
  readonly Commit?: StackCommit
  readonly Origin?: StackOrigin
  readonly Outcome?: RolloutOutcome
  /** The pending failure action. Cleared once the leader has performed it, or cannot. */
  readonly OnFailure?: StackDeployRequest['OnFailure']
  /** What this revision's rollback is waiting for, or why there was no rollback. */
  readonly RollbackNote?: string
  /** Read it with revisionCause(), since versions before 0.4.0 do not record it. */
  readonly Cause?: 'deployment' | 'manual-rollback' | 'automatic-rollback' | 'outside-change'
  /** For a rollback: the revision that it restores. */
  readonly RollbackTo?: number
  /** Who rolled back or rotated. Read it with personOf(). */
  readonly Person?: string
  /** The rotations that it is the first to use: "secret key rotated by ada". */
  readonly Rotations?: readonly string[]
  /** It changes nothing but those values. */
  readonly IsRotation?: boolean
  /** A client has watched the rollout, and the rollout has not succeeded. */
  readonly Unconfirmed?: boolean
  /** The revision has failed or was superseded. */
  readonly Unapproved?: boolean
  readonly Networks: readonly NetworkCreateRequest[]
  /** Without data. The ids are those of the versions that this revision's services use. */
  readonly Secrets: readonly Secret[]
  readonly Configs: readonly Config[]
  readonly Services: readonly ServiceSpec[]
}

/** GET /shoal/stacks/{name} */
export interface Stack extends StackSummary {
  readonly Revisions: readonly Omit<StackRevision, 'Networks' | 'Secrets' | 'Configs' | 'Services'>[]
}
