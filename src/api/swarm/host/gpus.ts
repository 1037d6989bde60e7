/**
 * GPUs as resources of a cluster. A node offers each card as a generic resource whose value is the card's CDI name, and
 * the scheduler records the cards of a task in the same form.
 */
import { gpuIdIn, isGpuRequest } from '../../engine/gpu-names.ts'
import type { DeviceRequest, GenericResource, TaskSpec } from '../../generated/specs.ts'

/** The GPUs that a task asks for. */
export interface GpuDemand {
  /** Particular cards, by index or UUID. */
  readonly ids: readonly string[]
  /** The least number of cards, including `ids`; Infinity for all cards of the node. */
  readonly count: number
  /** The device option `shared=true`: the task does not need its cards exclusively. */
  readonly isShared: boolean
  /** The kind of generic resource, if the task reserves its cards as it would on Swarm. */
  readonly genericKind: string | undefined
}

/** Whether generic resources of this kind mean GPUs. These are the names in Docker's and NVIDIA's instructions. */
export function isGpuKind(kind: string): boolean {
  return /^(nvidia-)?gpu$/i.test(kind)
}

export function isGpu({ named }: GenericResource): boolean {
  return gpuIdIn(named) !== undefined
}

/** Whether `name` is a CDI name, an index or the UUID of the card. NVIDIA's tools also accept a UUID's beginning. */
export function isNameOfGpu({ named, aliases }: GenericResource, name: string): boolean {
  const id = gpuIdIn(name) ?? name
  const ids = [gpuIdIn(named), ...(aliases?.split(',') ?? [])]
  return ids.some(cardId => cardId === id || (/^(GPU|MIG)-./.test(id) && cardId?.startsWith(id) === true))
}

/**
 * The GPUs that a task asks for, if any. A generic resource reservation overrides the count of device requests, because
 * stack files for Swarm add `gpus: all` only to get access to the reserved cards.
 */
export function gpuDemandOf(spec: TaskSpec | undefined): GpuDemand | undefined {
  const requests = spec?.container?.host?.deviceRequests.filter(asksForGpus) ?? []
  const generic = spec?.resources?.reservations?.generic.find(({ kind, discrete }) => isGpuKind(kind) && discrete)
  if (requests.length === 0 && generic === undefined) return undefined
  const ids = requests.flatMap(requestedIds)
  const counts = requests.map(({ count, deviceIds }) => (deviceIds.length > 0 ? 0 : count < 0 ? Infinity : count))
  return {
    ids: ids.filter(id => id !== 'all'),
    count: generic?.discrete ?? (ids.includes('all') ? Infinity : Math.max(...counts)),
    isShared: requests.some(({ options }) => options['shared'] === 'true'),
    genericKind: generic?.kind,
  }
}

/** Replaces the requests for GPUs by one for the cards that the scheduler has assigned. */
export function withAssignedGpus(
  requests: readonly DeviceRequest[],
  assigned: readonly GenericResource[],
): readonly DeviceRequest[] {
  const deviceIds = assigned.filter(isGpu).map(({ named = '' }) => named)
  const others = requests
    .filter(({ driver, capabilities }) => !isGpuRequest(driver, capabilities))
    .map(request => ({ ...request, deviceIds: request.deviceIds.filter(name => gpuIdIn(name) === undefined) }))
  return [...others, { driver: 'cdi', count: 0, deviceIds, capabilities: [], options: {} }]
}

function asksForGpus(request: DeviceRequest): boolean {
  return requestedIds(request).length > 0 || (request.count !== 0 && isGpuRequest(request.driver, request.capabilities))
}

function requestedIds({ driver, capabilities, deviceIds }: DeviceRequest): readonly string[] {
  if (driver === 'cdi') return deviceIds.flatMap(name => gpuIdIn(name) ?? [])
  return isGpuRequest(driver, capabilities) ? deviceIds : []
}
