import { make } from '../../src/api/codec/codec.ts'
import { ServiceRoutes } from '../../src/api/swarm/http/service-routes.ts'
import type { Service } from '../../src/api/generated/objects.ts'
import type { PortConfig, ServiceSpec } from '../../src/api/generated/specs.ts'
import type { StackChange } from '../../src/api/generated/stacks.ts'
import { plainServiceSpec } from '../../src/api/swarm/plain-task-spec.ts'
import { isJobMode, serviceMode } from '../../src/api/swarm/task-state.ts'
import { ShoalError, withErrorPrefix } from '../../src/base/errors.ts'
import { versionIn, wouldRunAgain } from '../control/blob-values.ts'
import type { PlannedServices } from '../control/check-http-routes.ts'
import { createService, updateService } from '../control/service-commands.ts'
import { serviceWarnings } from '../control/service-warnings.ts'
import { refuseBadSharing, sharingProblems } from '../control/volume-sharing.ts'
import { refuseWaitingForItself } from '../start-order/dependencies.ts'
import { blobIdsOf, referencesOf, withVersions, type BlobReference } from '../store/blob-versions.ts'
import type { StoreTx, StoreView } from '../store/object-store.ts'
import type { BlobUse } from '../control/revision-content.ts'
import { isSameContent } from '../control/same-content.ts'
import { stackChange } from './stack-change.ts'
import { clientSpecOf, nameOf } from '../store/stack-objects.ts'

interface StackContext {
  /** The stack's present services. */
  readonly existing: readonly Service[]
  /** Ids of the services that are no longer in the stack file. */
  readonly leftBehind: readonly string[]
  /** The version of a secret or config that a service is to get. */
  readonly blobIdOf: (use: BlobUse) => string | undefined
}

/**
 * Creates and updates the stack's services. Call after its networks, secrets and configs are applied. Published ports
 * and HTTP routes can move from one service to another.
 */
export function applyServices(
  tx: StoreTx,
  wanted: readonly ServiceSpec[],
  { existing, leftBehind, blobIdOf }: StackContext,
  nextId: () => string,
  nowMs: number,
): readonly StackChange[] {
  const byName = new Map(existing.map(service => [nameOf(service).toLowerCase(), service]))
  const existingServiceFor = (spec: ServiceSpec): Service | undefined => byName.get(nameOf({ spec }).toLowerCase())
  for (const spec of wanted) {
    const service = existingServiceFor(spec)
    if (service !== undefined) giveUpPorts(tx, service, spec, wanted)
  }
  const earlierSharingProblems = existing.flatMap(({ id }) => sharingProblems(tx, id, leftBehind))
  const routeCache = new ServiceRoutes()
  // The existing services as they will be after the deployment, with new routes dated now, for the route conflict
  // check.
  const planned = new Map<string, Service>()
  for (const spec of wanted) {
    const service = existingServiceFor(spec)
    if (service !== undefined)
      planned.set(service.id, routeCache.withTimes({ ...service, spec }, service, tx.cluster(), nowMs))
  }
  const changes = wanted.map(spec => {
    const service = existingServiceFor(spec)
    // Missing secrets and configs are refused later.
    const resolved = withVersions(spec, ({ kind, name }) => blobIdOf({ service: nameOf({ spec }), kind, name }))
    return withErrorPrefix(`service ${nameOf({ spec })}`, () =>
      service === undefined
        ? createOne(tx, resolved, nextId(), { nowMs, routes: routeCache, planned })
        : updateOne(tx, service, withForceUpdateCounter(resolved, service), { nowMs, routes: routeCache, planned }),
    )
  })
  // Validate only after all services are applied, since dependencies and volumes may move between them.
  return changes.map(change => {
    const service = change.action === 'none' ? undefined : tx.get('service', change.id)
    if (service === undefined) return change
    withErrorPrefix(`service ${change.name}`, () => {
      refuseWaitingForItself(tx, service)
      refuseBadSharing(tx, service.id, earlierSharingProblems, leftBehind)
    })
    return { ...change, problems: [...change.problems, ...serviceWarnings(tx, tx.hooks, service, nowMs, routeCache)] }
  })
}

interface DeployContext {
  readonly nowMs: number
  readonly routes: ServiceRoutes
  readonly planned: PlannedServices
}

function createOne(tx: StoreTx, spec: ServiceSpec, id: string, { nowMs, routes, planned }: DeployContext): StackChange {
  createService(tx, id, spec, nowMs, routes, planned)
  return stackChange({ kind: 'service', action: 'create', id, name: nameOf({ spec }), after: shownSpec(tx, id) })
}

function updateOne(
  tx: StoreTx,
  before: Service,
  spec: ServiceSpec,
  { nowMs, routes, planned }: DeployContext,
): StackChange {
  const { id } = before
  const name = nameOf(before)
  refuseOtherMode(before, spec)
  const hasNewBlobs = !isSameContent(blobsOf(before.spec), blobsOf(spec))
  const isForced = (spec.task?.forceUpdate ?? 0) > (before.spec?.task?.forceUpdate ?? 0)
  const isSame =
    (!hasNewBlobs || isSparedRotation(tx, before, spec)) &&
    !isForced &&
    isSameContent(plain(clientSpecOf(tx, before)), plain(clientSpecOf(tx, { ...before, spec })))
  const auth = spec.task?.container?.registryAuth ?? ''
  const isAuthKept = auth === '' || auth === before.spec?.task?.container?.registryAuth
  // As with the stock CLI, each deployment runs jobs again.
  if (isSame && isAuthKept && !isJobMode(serviceMode(before))) return stackChange({ kind: 'service', id, name })
  // The service's history must keep the ports that giveUpPorts() has taken from its spec.
  const present = tx.get('service', id) ?? before
  if (!isSameContent(present.spec, before.spec)) tx.update('service', { ...present, spec: before.spec })
  const version = tx.get('service', id)?.meta?.version ?? 0
  // New registry credentials alone must not bring the rotation that the service was spared.
  const isRunAgain = !isSame || isJobMode(serviceMode(before))
  const service = isRunAgain ? spec : withVersions(spec, each => versionIn(before.spec, each))
  const request = make('UpdateObjectRequest', { kind: 'service', id, version, spec: { service } })
  updateService(tx, request, nowMs, routes, planned)
  if (isSame) return stackChange({ kind: 'service', id, name })
  return stackChange({
    kind: 'service',
    action: 'update',
    id,
    name,
    before: { service: clientSpecOf(tx, before) },
    after: shownSpec(tx, id),
    dataChanged: hasNewBlobs,
  })
}

/** Whether the spec's other values all come from rotations, which repeat no migration or completed command. */
function isSparedRotation(view: StoreView, before: Service, spec: ServiceSpec): boolean {
  const isSpared = ({ kind, name, id }: BlobReference): boolean =>
    id === versionIn(before.spec, { kind, name }) || view.get(kind, id)?.rotatedBy !== undefined
  return referencesOf(spec.task).every(isSpared) && wouldRunAgain(view, before)
}

function refuseOtherMode(before: Service, spec: ServiceSpec): void {
  const [old, mode] = [serviceMode(before), serviceMode({ spec })]
  if (old !== mode)
    throw new ShoalError(
      'not-implemented',
      'not-supported',
      `it is ${old} and cannot become ${mode}: remove it first (docker service rm ${nameOf(before)}), then do ` +
        'this again',
    )
}

function plain(spec: ServiceSpec | undefined): ServiceSpec | undefined {
  return spec === undefined ? undefined : plainServiceSpec(spec)
}

function shownSpec(view: StoreView, id: string): { readonly service: ServiceSpec | undefined } {
  const service = view.get('service', id)
  return { service: service === undefined ? undefined : clientSpecOf(view, service) }
}

function blobsOf(spec: ServiceSpec | undefined): readonly string[] {
  return [...blobIdsOf(spec?.task, 'secret'), ...blobIdsOf(spec?.task, 'config')]
}

/** Keeps the counter of forced updates, which stack files do not have: a reset would replace every task. */
function withForceUpdateCounter(spec: ServiceSpec, before: Service): ServiceSpec {
  const forceUpdate = before.spec?.task?.forceUpdate ?? 0
  return spec.task === undefined || spec.task.forceUpdate >= forceUpdate
    ? spec
    : { ...spec, task: { ...spec.task, forceUpdate } }
}

/** Frees a port that the service gives up and another service of the stack publishes. */
function giveUpPorts(tx: StoreTx, service: Service, wanted: ServiceSpec, all: readonly ServiceSpec[]): void {
  const kept = portKeys(wanted.endpoint?.ports ?? [])
  const sought = portKeys(all.filter(spec => spec !== wanted).flatMap(spec => spec.endpoint?.ports ?? []))
  const isKept = (port: PortConfig): boolean => kept.has(portKey(port)) || !sought.has(portKey(port))
  const { spec, endpoint } = service
  if ([...(spec?.endpoint?.ports ?? []), ...(endpoint?.ports ?? [])].every(isKept)) return
  tx.update('service', {
    ...service,
    ...(endpoint !== undefined && { endpoint: { ...endpoint, ports: endpoint.ports.filter(isKept) } }),
    ...(spec?.endpoint !== undefined && {
      spec: { ...spec, endpoint: { ...spec.endpoint, ports: spec.endpoint.ports.filter(isKept) } },
    }),
  })
}

function portKeys(ports: readonly PortConfig[]): ReadonlySet<string> {
  return new Set(ports.filter(port => port.publishedPort !== 0).map(portKey))
}
function portKey({ protocol, publishedPort }: PortConfig): string {
  return `${protocol}/${publishedPort}`
}
