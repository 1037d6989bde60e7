import { reachableSpecsOf } from '../../src/api/swarm/last-good.ts'
import type { Config, Secret, Stack, Task } from '../../src/api/generated/objects.ts'
import type { ServiceSpec, TaskSpec } from '../../src/api/generated/specs.ts'
import { hasStopped } from '../../src/api/swarm/task-state.ts'
import { isSameData } from '../../src/base/same-data.ts'
import type { StoreView } from './object-store.ts'

/** Secrets and configs. Each version is an object with an id of its own (D-831). */
export type BlobKind = 'secret' | 'config'
export type Blob = Secret | Config

export const BLOB_KINDS: readonly BlobKind[] = ['secret', 'config']

export function isBlobKind(kind: string): kind is BlobKind {
  return kind === 'secret' || kind === 'config'
}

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

/** A spec's reference to a secret or config. A stack file's has no id. */
export interface BlobReference {
  readonly kind: BlobKind
  readonly name: string
  readonly id: string
}

export function referencesOf(spec: TaskSpec | undefined): readonly BlobReference[] {
  const { secrets = [], configs = [] } = spec?.container ?? {}
  return [
    ...secrets.map(({ secretName, secretId }) => ({ kind: 'secret', name: secretName, id: secretId }) as const),
    ...configs.map(({ configName, configId }) => ({ kind: 'config', name: configName, id: configId }) as const),
  ]
}

/**
 * The spec with other versions of its secrets and configs; the same object if none changes.
 * @param choose returns the id to use, or undefined to keep the reference
 */
export function withVersions(spec: ServiceSpec, choose: (reference: BlobReference) => string | undefined): ServiceSpec {
  const { task } = spec
  if (task?.container === undefined) return spec
  const { secrets, configs, privileges } = task.container
  const idOf = (kind: BlobKind, name: string, id: string): string => choose({ kind, name, id }) ?? id
  const container = {
    ...task.container,
    secrets: secrets.map(each => ({ ...each, secretId: idOf('secret', each.secretName, each.secretId) })),
    configs: configs.map(each => ({ ...each, configId: idOf('config', each.configName, each.configId) })),
    // This field has a name in a stack file, and otherwise an id.
    ...(privileges?.credentialSpecConfig && {
      privileges: {
        ...privileges,
        credentialSpecConfig: idOf('config', privileges.credentialSpecConfig, privileges.credentialSpecConfig),
      },
    }),
  }
  return isSameData(container, task.container) ? spec : { ...spec, task: { ...task, container } }
}

/** The spec with the newest values; the same object if it has them. */
export function withNewestValues(view: StoreView, spec: ServiceSpec): ServiceSpec {
  return withVersions(spec, ({ kind, id }) => {
    const blob = view.get(kind, id)
    return blob && view.findByName(kind, blobNameOf(blob))?.id
  })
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
