import { reachableSpecsOf } from '../../src/api/swarm/last-good.ts'
import type { Config, Secret, Stack, Task } from '../../src/api/generated/objects.ts'
import type { TaskSpec } from '../../src/api/generated/specs.ts'
import { hasStopped } from '../../src/api/swarm/task-state.ts'
import type { StoreView } from './object-store.ts'

/** Secrets and configs. Each version is an object with an id of its own (D-831). */
export type BlobKind = 'secret' | 'config'
export type Blob = Secret | Config

/**
 * The name of a secret or config. Superseded versions have no name in their spec, so that the store's name index finds
 * only the newest.
 */
export function blobNameOf(blob: Blob): string {
  return blob.spec?.annotations?.name || blob.earlierVersionOf
}

/**
 * Whether a newer version has replaced this secret or config. Checks for the missing name, because managers of the
 * first release drop `earlierVersionOf`.
 */
export function isEarlierVersion(blob: Blob): boolean {
  return (blob.spec?.annotations?.name ?? '') === ''
}

/** All versions of the secret or config with this name. */
export function versionsOf(view: StoreView, kind: BlobKind, name: string): readonly Blob[] {
  const sought = name.toLowerCase()
  return view.list(kind).filter(blob => blobNameOf(blob).toLowerCase() === sought)
}

/** Ids of the secrets or configs that a task uses. */
export function blobIdsOf(spec: TaskSpec | undefined, kind: BlobKind): readonly string[] {
  return kind === 'secret'
    ? (spec?.container?.secrets ?? []).map(reference => reference.secretId)
    : (spec?.container?.configs ?? []).map(reference => reference.configId)
}

/** Whether a service or stack uses the version or can be rolled back to it, or a task may still need it. */
export function isBlobNeeded(view: StoreView, kind: BlobKind, id: string): boolean {
  const isUser = (task: Pick<Task, 'spec'>): boolean => blobIdsOf(task.spec, kind).includes(id)
  return (
    view
      .list('service')
      .flatMap(reachableSpecsOf)
      .some(({ task }) => isUser({ spec: task })) ||
    view.list('task').some(task => isUser(task) && !hasStopped(task)) ||
    view.list('stack').some(stack => blobIdsOfStack(stack, kind).includes(id))
  )
}

/** Ids in all revisions of the stack. */
export function blobIdsOfStack({ revisions }: Stack, kind: BlobKind): readonly string[] {
  return revisions.flatMap(({ secrets, configs, blobVersions }) => [
    ...(kind === 'secret' ? secrets : configs).map(({ id }) => id),
    ...Object.entries(blobVersions).flatMap(([key, id]) => (key.split(' ')[1] === kind ? id : [])),
  ])
}
