import type {
  CreateObjectRequest,
  CreateObjectResponse,
  GetObjectRequest,
  GetObjectResponse,
  ListObjectsRequest,
  ListObjectsResponse,
  ListServiceStatusesRequest,
  ListServiceStatusesResponse,
  RemoveObjectRequest,
  RemoveObjectResponse,
  ServiceStatus,
  UpdateObjectRequest,
  UpdateObjectResponse,
  WatchMessage,
  WatchRequest,
} from '../../src/api/generated/control.ts'
import type { ManagerStatus, Outcome, Service, StoreObject } from '../../src/api/generated/objects.ts'
import { ServiceRoutes } from '../../src/api/swarm/http/service-routes.ts'
import { stackOf } from '../../src/api/swarm/stack.ts'
import { invalidSpec } from '../../src/api/swarm/validate-annotations.ts'
import type { Cancellation } from '../../src/base/async/abort.ts'
import type { Clock } from '../../src/base/clock.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { createId } from '../../src/base/ids.ts'
import type { Random } from '../../src/base/random.ts'
import type { SecurePost } from '../../src/base/secure-post.ts'
import { keepingProtection } from './keep-protection.ts'
import { endingRevision } from './revision-outcome.ts'
import { adjustedSpec } from '../store/admission-hooks.ts'
import { isBlobKind, type Blob, type BlobKind } from '../store/blob-versions.ts'
import type { ObjectKind, ObjectStore, ObjectTypes, StoreTx, StoreView } from '../store/object-store.ts'
import { nameOf } from '../store/stack-objects.ts'
import { refuseWaitingForItself } from '../start-order/dependencies.ts'
import { createConfig, createSecret, removeBlob, updateConfig, updateSecret } from './blob-commands.ts'
import { outdatedServices } from './blob-values.ts'
import { restartUsers, rotationResult } from './rotation.ts'
import { serviceWarnings } from './service-warnings.ts'
import { refuseBadSharing, sharingProblems } from './volume-sharing.ts'
import { checkNewCertificate } from './check-own-certificates.ts'
import { updateCluster, type ClusterSecrets } from './cluster-commands.ts'
import { createClusterVolume, removeClusterVolume, updateClusterVolume } from './cluster-volume-commands.ts'
import { checkTarget, confine } from './deployer/confine.ts'
import { filterObjects } from './filter-objects.ts'
import { findObject } from '../store/find-object.ts'
import { gatherMessages } from './gather-messages.ts'
import { createNetwork, removeNetwork } from './network-commands.ts'
import { removeNode, updateNode, type ManagerMembership } from './node-commands.ts'
import { planRoot } from './plan-root-ca.ts'
import { redactObject } from './redact-object.ts'
import { withSameSpec } from './same-spec.ts'
import { createService, removeService, updateService } from './service-commands.ts'
import { serviceStatusOf } from './service-statuses.ts'
import { watchObjects } from './watch-objects.ts'
import { refuseUnresolved } from './check-secret-variables.ts'
import { expiryNowMs } from '../../src/base/clock.ts'

/** Operations on the raft group that control needs. */
export interface ControlMembership extends ManagerMembership {
  /** Undefined for a node that is not a member. */
  managerStatus(nodeId: string): ManagerStatus | undefined
}

/** Dependencies of ControlService. */
export interface ControlComponents {
  readonly store: ObjectStore
  readonly clock: Clock
  readonly random: Random
  readonly membership: ControlMembership
  readonly secrets: ClusterSecrets
  /** Adds a revision for a stack's changes now. Without it, StackReconciler does once they have settled. */
  readonly recordRevision?: (tx: StoreTx, stack: string, nowMs: number) => void
  /** As RaftNode.confirmRead. */
  readonly confirmRead: (signal: Cancellation) => Promise<void>
  /** HTTPS client for external certificate authorities. */
  readonly post: SecurePost
  /** The orchestrator's verdict on a service, for clients that wait for it. */
  readonly judge?: (view: StoreView, service: Service, nowMs: number) => Outcome | undefined
}

/**
 * The Control service of proto/control.proto on the leader. Reads come from the applied state, writes are durable on a
 * majority when they return. No answer contains secrets (see redactObject). Error kinds are Docker's; `out-of-sequence`
 * is of kind unknown.
 */
export class ControlService {
  readonly #deps: ControlComponents
  readonly #routes = new ServiceRoutes()

  constructor(components: ControlComponents) {
    this.#deps = components
  }

  get(request: GetObjectRequest): Pick<GetObjectResponse, 'object'> {
    return { object: this.#stored(request.kind, request.ref) }
  }

  list({
    kind,
    filters,
    withStatuses = false,
    withVerdicts = false,
  }: ListObjectsRequest): Omit<ListObjectsResponse, 'staleMs'> {
    const { store, clock, judge } = this.#deps
    const view = store.view()
    const found = filterObjects(view, kind, filters)
    const statusOf = ({ id }: { readonly id: string }): ServiceStatus => {
      const service = withVerdicts ? view.get('service', id) : undefined
      return { ...serviceStatusOf(view, id), ...(service && { verdict: judge?.(view, service, clock.nowMs()) }) }
    }
    return {
      objects: found.map(this.#showing(kind)),
      statuses: withStatuses && kind === 'service' ? found.map(statusOf) : [],
    }
  }

  async create(request: CreateObjectRequest, signal: Cancellation): Promise<CreateObjectResponse> {
    const { store, clock, random } = this.#deps
    const newId = createId(random)
    const nowMs = clock.nowMs()
    const spec = request.spec ?? {}
    const asked = { deployer: request.deployer, services: [spec.service] }
    const id = await store.update(tx => {
      const made = tx.claim(request.requestId ?? '', newId)
      if (made === undefined) confine(tx, asked, confined => this.#create(confined, newId, spec, nowMs))
      return made ?? newId
    }, signal)
    const object = this.#stored(kindOf(spec), id)
    return {
      object,
      warnings:
        object.service === undefined
          ? []
          : serviceWarnings(store.view(), store.hooks, object.service, this.#deps.clock.nowMs(), this.#routes),
    }
  }

  #create(tx: StoreTx, id: string, spec: NonNullable<CreateObjectRequest['spec']>, nowMs: number): void {
    if (spec.service !== undefined) {
      const { service } = spec
      const stack = stackOf(service.annotations)
      refuseUnresolved(service)
      keepingProtection(tx, this.#routes, () => createService(tx, id, service, nowMs, this.#routes), { stack })
      refuseWaitingForItself(tx, findObject(tx, 'service', id))
      refuseBadSharing(tx, id)
    } else if (spec.network !== undefined) createNetwork(tx, id, spec.network)
    else if (spec.secret !== undefined) createSecret(tx, id, spec.secret)
    else if (spec.config !== undefined) createConfig(tx, id, spec.config)
    else if (spec.clustervolume !== undefined) createClusterVolume(tx, id, spec.clustervolume)
    else throw invalidSpec('the request has no spec of a service, network, secret or config')
  }

  async update(request: UpdateObjectRequest, signal: Cancellation): Promise<UpdateObjectResponse> {
    checkTarget(this.#deps.store.view(), request.deployer, request.kind, request.id)
    const { id, isChanged } = await withSameSpec(this.#deps.store, request, wanted => this.#update(wanted, signal))
    // Any other update is a write, whose commit has shown that this manager still leads.
    if (!isChanged && request.pauseUpdate !== undefined) await this.#deps.confirmRead(signal)
    const object = this.#stored(request.kind, id)
    const changed = isChanged ? object.service : undefined
    const { kind, rotation, deployer } = request
    return {
      object,
      ...(rotation &&
        isBlobKind(kind) && { rotation: rotationResult(this.#deps.store.view(), { kind, id, deployer }) }),
      warnings:
        changed === undefined
          ? []
          : serviceWarnings(
              this.#deps.store.view(),
              this.#deps.store.hooks,
              changed,
              this.#deps.clock.nowMs(),
              this.#routes,
            ),
    }
  }

  async #update(
    request: UpdateObjectRequest,
    signal: Cancellation,
  ): Promise<{ readonly id: string; readonly isChanged: boolean }> {
    const { store, clock, random, membership, secrets } = this.#deps
    const nowMs = clock.nowMs()
    const newId = isBlobKind(request.kind) ? createId(random) : ''
    const plan = request.kind === 'cluster' ? await planRoot(store.view(), request, this.#deps) : undefined
    let isChanged = true
    const deliver = (tx: StoreTx, kind: BlobKind, id: string): string => {
      if (request.rotation?.restarts !== true) return id
      for (const stack of restartUsers(tx, { kind, id, deployer: request.deployer }, nowMs))
        this.#deps.recordRevision?.(tx, stack, nowMs)
      return id
    }
    const change = (tx: StoreTx): string => {
      isChanged = true
      if (tx.claim(request.requestId ?? '', request.id) !== undefined) return request.id
      switch (request.kind) {
        case 'service': {
          const service = findObject(tx, 'service', request.id)
          const { id } = service
          const known = sharingProblems(tx, id)
          const asked = request.spec?.service
          if (!request.rollback) refuseUnresolved(asked, service.spec)
          const spec = asked === undefined ? request.spec : { service: adjustedSpec(tx, asked, service) }
          isChanged = endingRevision(tx, service, nowMs, () =>
            updateService(tx, { ...request, spec }, nowMs, this.#routes),
          )
          refuseWaitingForItself(tx, findObject(tx, 'service', id))
          refuseBadSharing(tx, id, known)
          return request.id
        }
        case 'node':
          updateNode(tx, request, membership)
          return request.id
        case 'secret': {
          const before = findObject(tx, 'secret', request.id).spec
          const id = updateSecret(tx, request, newId)
          checkNewCertificate(tx, request.spec?.secret?.annotations?.name ?? '', before, nowMs)
          return deliver(tx, 'secret', id)
        }
        case 'config':
          return deliver(tx, 'config', updateConfig(tx, request, newId))
        case 'cluster':
          updateCluster(tx, request, secrets, plan)
          return request.id
        case 'clustervolume':
          updateClusterVolume(tx, request)
          return request.id
        default:
          throw new ShoalError('not-implemented', 'not-supported', `a ${request.kind} can not be updated`)
      }
    }
    const asked = { deployer: request.deployer, services: [request.spec?.service] }
    // The last good spec is what ran just before a failed update, so returning to it is always possible.
    const mayExpose = ['service', 'cluster'].includes(request.kind) && request.rollBackToLastGood !== true
    const checked = (tx: StoreTx): string =>
      keepingProtection(tx, this.#routes, () => change(tx), { isRollback: request.rollback })
    const id = await store.update(tx => confine(tx, asked, mayExpose ? checked : change), signal)
    return { id, isChanged }
  }

  async remove(request: RemoveObjectRequest, signal: Cancellation): Promise<RemoveObjectResponse> {
    const { store, clock, membership } = this.#deps
    const { ref, force } = request
    const nowMs = clock.nowMs()
    await store.update(tx => {
      if (tx.claim(request.requestId ?? '', 'removed') !== undefined) return
      checkTarget(tx, request.deployer, request.kind, ref)
      keepingProtection(tx, this.#routes, () =>
        removeOne(tx, request, () =>
          removeNode(tx, { ref, force, nowMs, expiryNowMs: expiryNowMs(clock) }, membership),
        ),
      )
    }, signal)
    return {}
  }

  listServiceStatuses(request: ListServiceStatusesRequest): Pick<ListServiceStatusesResponse, 'statuses'> {
    const view = this.#deps.store.view()
    return { statuses: request.serviceIds.map(id => serviceStatusOf(view, id)) }
  }

  watch(request: WatchRequest, signal: AbortSignal): AsyncIterable<WatchMessage> {
    const messages = watchObjects(this.#deps.store, request, signal)
    return request.gatherMs === undefined ? messages : gatherMessages(messages, request.gatherMs, this.#deps.clock)
  }

  #stored(kind: ObjectKind, id: string): StoreObject {
    return this.#showing(kind)(findObject(this.#deps.store.view(), kind, id))
  }

  /** Returns a function like #shown() that also adds to secrets and configs their services with an old value. */
  #showing<K extends ObjectKind>(kind: K): (object: ObjectTypes[K]) => StoreObject {
    const outdated = isBlobKind(kind) ? outdatedServices(this.#deps.store.view(), kind) : undefined
    return object => {
      const services = outdated?.get(nameOf(object as Blob))
      return this.#shown(kind, services === undefined ? object : { ...object, outdatedServices: services })
    }
  }

  /** Adds the raft status of managers to their node objects: it is not stored. */
  #shown<K extends ObjectKind>(kind: K, object: Parameters<typeof redactObject<K>>[1]): StoreObject {
    const shown = redactObject(kind, object)
    const managerStatus = shown.node === undefined ? undefined : this.#deps.membership.managerStatus(shown.node.id)
    return shown.node === undefined || managerStatus === undefined ? shown : { node: { ...shown.node, managerStatus } }
  }
}

function kindOf(spec: NonNullable<CreateObjectRequest['spec']>): ObjectKind {
  if (spec.service !== undefined) return 'service'
  if (spec.network !== undefined) return 'network'
  if (spec.clustervolume !== undefined) return 'clustervolume'
  return spec.secret !== undefined ? 'secret' : 'config'
}

function removeOne(tx: StoreTx, { kind, ref, force }: RemoveObjectRequest, removeTheNode: () => void): void {
  switch (kind) {
    case 'service':
      return removeService(tx, ref)
    case 'network':
      return removeNetwork(tx, ref)
    case 'secret':
    case 'config':
      return removeBlob(tx, kind, ref)
    case 'node':
      return removeTheNode()
    case 'task':
      return tx.remove('task', findObject(tx, 'task', ref).id)
    case 'clustervolume':
      return removeClusterVolume(tx, ref, force)
    case 'stack':
      throw new ShoalError('not-implemented', 'not-supported', 'a stack is removed with all that is in it')
    case 'volume':
      throw new ShoalError('not-implemented', 'not-supported', 'a volume is removed on its node, with its data')
    case 'cluster':
      throw new ShoalError(
        'failed-precondition',
        'cluster-permanent',
        'the cluster object can not be removed; leave the swarm on its last manager instead',
      )
  }
}
