/** What a revision holds of a stack, and whether two revisions or a revision and a service agree. */
import type { Service, StackBlob, StackRevision } from '../../src/api/generated/objects.ts'
import type { ServiceSpec } from '../../src/api/generated/specs.ts'
import { haveSameTasks } from '../../src/api/swarm/last-good.ts'
import { plainServiceSpec } from '../../src/api/swarm/plain-task-spec.ts'
import { serviceMode } from '../../src/api/swarm/task-state.ts'
import { memoize } from '../../src/base/memoize.ts'
import { isSameData } from '../../src/base/same-data.ts'
import { BLOB_KINDS, blobIdsOf, blobNameOf, type Blob, type BlobKind } from '../store/blob-versions.ts'
import type { StoreView } from '../store/object-store.ts'
import { clientSpecOf, nameOf, stackObjects } from '../store/stack-objects.ts'
import { isSameContent } from './same-content.ts'

export type RevisionContent = Pick<StackRevision, 'networks' | 'secrets' | 'configs' | 'services'>

const specsByName = memoize((specs: readonly ServiceSpec[]) => new Map(specs.map(spec => [nameOf({ spec }), spec])))

/** The stack's present content in the store. */
export function currentContent(view: StoreView, name: string): RevisionContent {
  const { services, networks, secrets, configs } = stackObjects(view, name)
  return {
    networks: networks.flatMap(({ spec }) => spec ?? []),
    secrets: secrets.map(blobOf),
    configs: configs.map(blobOf),
    services: services.flatMap(service => clientSpecOf(view, service) ?? []),
  }
}

function blobOf({ id, spec }: Blob): StackBlob {
  return { id, ...(spec?.annotations !== undefined && { annotations: spec.annotations }) }
}

/**
 * The stack's current content, with the secret and config versions that its services use. Newer versions have never
 * run, so a rollback must not restore them.
 */
export function contentInUse(view: StoreView, name: string): RevisionContent & Pick<StackRevision, 'blobVersions'> {
  const content = currentContent(view, name)
  const uses = stackObjects(view, name).services.flatMap(service => blobsOf(view, service))
  const blobVersions: Record<string, string> = {}
  const inUse = (kind: BlobKind, newest: StackBlob): StackBlob => {
    const usesOfBlob = uses.filter(use => use.kind === kind && use.name === newest.annotations?.name)
    const { id } =
      usesOfBlob.find(use => use.id === newest.id) ?? usesOfBlob.toSorted((a, b) => b.version - a.version)[0] ?? newest
    for (const use of usesOfBlob) if (use.id !== id) blobVersions[keyOf(use)] = use.id
    return { ...newest, id }
  }
  const [secrets, configs] = [
    content.secrets.map(each => inUse('secret', each)),
    content.configs.map(each => inUse('config', each)),
  ]
  return { ...content, secrets, configs, blobVersions }
}

/** A service's reference to a secret or config. */
export interface BlobUse {
  readonly service: string
  readonly kind: BlobKind
  readonly name: string
}

export function blobsOf(
  view: StoreView,
  service: Service,
): readonly (BlobUse & { readonly id: string; readonly version: number })[] {
  return BLOB_KINDS.flatMap(kind =>
    blobIdsOf(service.spec?.task, kind)
      .flatMap(id => view.get(kind, id) ?? [])
      .map(blob => ({
        service: nameOf(service),
        kind,
        name: blobNameOf(blob),
        id: blob.id,
        version: blob.meta?.version ?? 0,
      })),
  )
}

export function keyOf({ service, kind, name }: BlobUse): string {
  return `${service} ${kind} ${name}`
}

/**
 * The id of the secret or config version that the service used in the revision; undefined if the secret or config is
 * not the stack's.
 */
export function blobIdIn(revision: StackRevision, use: BlobUse): string | undefined {
  const blobs = use.kind === 'secret' ? revision.secrets : revision.configs
  return revision.blobVersions[keyOf(use)] ?? blobs.find(({ annotations }) => annotations?.name === use.name)?.id
}

export function specIn({ services }: RevisionContent, name: string): ServiceSpec | undefined {
  return specsByName(services).get(name)
}

/** Whether the revision gives the service the tasks that it has now, with the same data in its secrets and configs. */
export function hasVersionOf(view: StoreView, revision: StackRevision, service: Service): boolean {
  const specs = [specIn(revision, nameOf(service)), clientSpecOf(view, service)] as const
  return (
    (isSameData(...specs) || haveSameTasks(...specs)) &&
    blobsOf(view, service).every(use => (blobIdIn(revision, use) ?? use.id) === use.id)
  )
}

/** Whether the service is exactly as in the revision, including its replicas and labels. */
export function hasSpecOf(view: StoreView, revision: StackRevision, service: Service): boolean {
  return (
    isSameSpec(specIn(revision, nameOf(service)), clientSpecOf(view, service)) && hasVersionOf(view, revision, service)
  )
}

/** Most specs of a stack are equal as they are, which is much cheaper to check than their plain forms. */
function isSameSpec(a: ServiceSpec | undefined, b: ServiceSpec | undefined): boolean {
  return isSameData(a, b) || isSameContent(a && plainServiceSpec(a), b && plainServiceSpec(b))
}

export function isSameRevision(...pair: readonly ReturnType<typeof contentInUse>[]): boolean {
  const [a, b] = pair.map(({ networks, secrets, configs, services, blobVersions }) => ({
    ...{ networks, secrets, configs, blobVersions },
    modes: services.map(spec => serviceMode({ spec })),
  }))
  const [specs = [], others = []] = pair.map(({ services }) => services)
  return isSameContent(a, b) && specs.every((spec, at) => isSameSpec(spec, others[at]))
}
