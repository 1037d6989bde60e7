import type { RevisionCause, Task } from '../generated/objects.ts'
import type { Annotations } from '../generated/specs.ts'

/** Docker's label for the objects of a stack. */
export const STACK_LABEL = 'com.docker.stack.namespace'

/** Docker's label with the image's name from the stack file, while the spec has the digest. */
export const STACK_IMAGE_LABEL = 'com.docker.stack.image'

/**
 * The name that a service of `shoal up` has in its Compose file. Managers and nodes treat such a service as Compose
 * does. The label has no `shoal.` prefix, because older managers reject unknown `shoal.` labels from deployers.
 */
export const COMPOSE_SERVICE_LABEL = 'compose.service'

/**
 * The replica count of a run-to-completion Compose service, such as a migration, before a rollback scaled it to zero.
 * The next deployment restores it.
 */
export const HELD_REPLICAS_LABEL = 'compose.held-replicas'
/** Marks a service that `shoal compose stop` has scaled down, rather than a rollback. */
export const STOPPED_LABEL = 'compose.stopped'

/** Marks a service on a throwaway copy of its data. Nodes of 0.4.0 need it to fail a start that is never healthy. */
export const THROWAWAY_LABEL = 'compose.throwaway'

/** Marks a volume that stands for a folder of a Compose project, such as `./data`. `compose down -v` keeps it. */
export const DATA_FOLDER_LABEL = 'compose.data-folder'
/** With the key of such a volume appended: a container label that changes when `shoal up` changes the files. */
export const FOLDER_VERSION_LABEL = 'compose.folder-version.'

/** Whether `shoal up` has deployed the service. */
export function isComposeService(annotations: Annotations | undefined): boolean {
  return annotations?.labels[COMPOSE_SERVICE_LABEL] !== undefined
}

/** Whether a task is a replica of such a service, rather than a one-off task or the run of a job. */
export function isComposeReplica({ serviceAnnotations, oneOff, jobIteration }: Task): boolean {
  return oneOff === undefined && jobIteration === undefined && isComposeService(serviceAnnotations)
}

/** Suffix of the message of a revision that rolls back a failed deployment. */
export const AFTER_FAILURE = ' after a failure'

/** The message of a revision that records changes made by other clients or by the managers. */
export const NOTED_MESSAGE = 'noted by the managers'

/** Why a revision was added. Takes the stored form or the API's. */
export function revisionCause(
  revision:
    | { readonly cause?: RevisionCause; readonly message: string }
    | { readonly Cause?: RevisionCause; readonly Message: string },
): RevisionCause {
  return 'message' in revision
    ? (revision.cause ?? legacyCause(revision.message))
    : (revision.Cause ?? legacyCause(revision.Message))
}

/** Versions before 0.4.0 record the cause only in these words. */
function legacyCause(message: string): RevisionCause {
  if (message === NOTED_MESSAGE) return 'outside-change'
  if (message.endsWith(AFTER_FAILURE)) return 'automatic-rollback'
  return message.startsWith('rollback') ? 'manual-rollback' : 'deployment'
}

/** The client name recorded in revisions that automatic image updates create. */
export const IMAGE_UPDATES = 'image-updates'

/** How long a client counts as watching a rollout after its last report. */
export const ROLLOUT_LEASE_MS = 6_000

/** The stack that a service, task or network belongs to, if any. */
export function stackOf(annotations: Annotations | undefined): string | undefined {
  return annotations?.labels[STACK_LABEL] || undefined
}

/** The name from the stack file: `db` for `shop_db` in the stack `shop`. */
export function nameInStack(stack: string, name: string): string {
  return name.startsWith(`${stack}_`) ? name.slice(stack.length + 1) : name
}
