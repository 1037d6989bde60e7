/** Finds out what a restore does to each service, by rehearsing it. */
import { forecast } from '../../../../manager/stack/forecast.ts'
import { stackChange } from '../../../../manager/stack/stack-change.ts'
import { dependenciesOf } from '../../../../manager/start-order/dependencies.ts'
import { resolveImage } from '../../../../manager/store/image-catalog.ts'
import type { StoreTx, StoreView } from '../../../../manager/store/object-store.ts'
import { nameOf } from '../../../../manager/store/stack-objects.ts'
import { make } from '../../../api/codec/codec.ts'
import type { ImageSource, PlannedService, PlannedVolume } from '../../../api/generated/cluster-backups.ts'
import type { Service, Task } from '../../../api/generated/objects.ts'
import type { ServiceSpec } from '../../../api/generated/specs.ts'
import type { StackChange } from '../../../api/generated/stacks.ts'
import { ownersOf } from '../../../api/swarm/host/sidecars.ts'
import { imagesOfTask } from '../../../api/swarm/task-images.ts'
import { isJobMode, isTaskDesired, serviceMode, stateOf } from '../../../api/swarm/task-state.ts'
import { isNamedBy } from '../../../api/swarm/volume/sticky-mounts.ts'
import { ShoalError } from '../../../base/errors.ts'
import { servicesByStack } from './coverage.ts'
import type { OpenBackup } from './manifest.ts'
import type { NodeMap } from './node-map.ts'
import type { PlanningHost } from './restore-plan.ts'
import { startCopy, type StackCopy } from './stack-copy.ts'
import { placeVolumes, type VolumeTarget } from './stage-volumes.ts'

/** The labels that keep strangers from a route. */
const GUARD_LABEL =
  /^(?:shoal\.http\.(?:routes\.[^.]+\.)?(?:auth|forward-auth|allow)|traefik\.http\.routers\.[^.]+\.middlewares)$/

/** One stack of a restore. */
export interface StackPart {
  readonly backup: OpenBackup
  readonly copy: StackCopy
  /** One for each of the copy's volumes, in their order. */
  readonly volumes: readonly PlannedVolume[]
}

export interface Rehearsal {
  readonly targets: readonly VolumeTarget[]
  readonly services: readonly PlannedService[]
  /** Why the stack must not be replaced now; empty if it may be. */
  readonly obstacle: string
}

/** @param prepare what the restore changes before its stacks */
export function rehearseParts(
  host: PlanningHost,
  parts: readonly StackPart[],
  nodes: NodeMap,
  prepare?: (tx: StoreTx) => void,
): ReadonlyMap<string, Rehearsal> {
  const { view } = host
  return host.rehearse(tx => {
    prepare?.(tx)
    const started = parts.map(part => ({ part, ...startPart(tx, host, part, nodes) }))
    const changes = parts.flatMap(({ copy }) =>
      copy.content.services
        .filter(spec => startsTasks(copy, spec))
        .flatMap(spec => tx.findByName('service', nameOf({ spec })) ?? [])
        .map(service => stackChange({ kind: 'service', action: 'create', id: service.id, name: nameOf(service) })),
    )
    const placed = new Map(forecast(tx, changes, host.nowMs, host.inventories).changes.map(each => [each.name, each]))
    return new Map(
      started.map(({ part, targets, error }) => {
        const services = planServices(view, part, placed)
        return [part.copy.name, { targets, services, obstacle: error || obstacleOf(view, part.copy, services) }]
      }),
    )
  })
}

/** Starts the stack as if its volumes had their data, and its present tasks had stopped. */
function startPart(
  tx: StoreTx,
  host: PlanningHost,
  { copy, volumes }: StackPart,
  nodes: NodeMap,
): { readonly targets: readonly VolumeTarget[]; readonly error: string } {
  const nextId = (): string => host.createId()
  try {
    const placed = copy.volumes.filter((_order, at) => volumes[at]?.step === 'restore')
    const targets = placeVolumes(tx, { ...copy, volumes: placed }, nodes, nextId)
    for (const { id, nodeId } of targets) {
      const volume = tx.get('volume', id)
      if (volume) tx.update('volume', { ...volume, nodeId, hasData: true, missing: undefined, move: undefined })
    }
    for (const { id } of copy.name === '' ? [] : (servicesByStack(tx).get(copy.name) ?? []))
      for (const task of tx.tasksOfService(id)) tx.remove('task', task.id)
    startCopy(tx, copy, nextId, host.nowMs)
    return { targets, error: '' }
  } catch (error) {
    if (!(error instanceof ShoalError)) throw error
    return { targets: [], error: error.message }
  }
}

export function planServices(
  view: StoreView,
  part: StackPart,
  placed: ReadonlyMap<string, StackChange>,
): readonly PlannedService[] {
  const { copy, backup } = part
  const waiting = waitingServices(part)
  const rows = copy.content.services.map(spec => {
    const name = nameOf({ spec })
    const reason = waiting.get(name)
    const { placements = [], problems = [] } = (reason === undefined && placed.get(name)) || {}
    const hostnames = placements.map(({ hostname }) => hostname).sort()
    return make('PlannedService', {
      stack: copy.name,
      name,
      step: reason === undefined ? 'restore' : 'wait',
      image: spec.task?.container?.image,
      imageSource: startsTasks(copy, spec) ? imageSourceOf(view, backup, spec, hostnames) : 'unneeded',
      hostnames,
      unplaced: problems.join('; '),
      notes: [
        ...(reason === undefined ? [] : [reason]),
        ...jobNotes(copy, spec),
        ...constraintChange(backup.saved.findByName('service', name)?.spec, spec),
        ...droppedGuards(view.findByName('service', name), spec),
      ],
    })
  })
  const removed = (copy.name === '' ? [] : (servicesByStack(view).get(copy.name) ?? []))
    .filter(service => !rows.some(({ name }) => name === nameOf(service)))
    .map(service => ({ stack: copy.name, name: nameOf(service), notes: ['the backup lacks it'] }))
  return [...rows, ...removed.map(row => make('PlannedService', { ...row, step: 'remove', imageSource: 'unneeded' }))]
}

/** The services that cannot start, with the reason: a volume has no data, or they depend on what will not run. */
function waitingServices({ copy, volumes }: StackPart): ReadonlyMap<string, string> {
  const { services } = copy.content
  const waiting = new Map<string, string>()
  for (const spec of services.filter(each => startsTasks(copy, each))) {
    const mounts = spec.task?.container?.mounts ?? []
    const empty = volumes.find(({ step, name }) => step === 'wait' && mounts.some(mount => isNamedBy(mount, name)))
    if (empty !== undefined) waiting.set(nameOf({ spec }), `volume ${empty.name} has no data`)
  }
  // Each round follows the dependencies one step further.
  for (const _round of services)
    for (const spec of services.filter(each => startsTasks(copy, each) && !waiting.has(nameOf({ spec: each })))) {
      const missed = dependenciesOf({ spec })
        .flatMap(({ name }) => [`${copy.name}_${name}`, name])
        .find(name => waiting.has(name) || hasFailed(copy, name))
      if (missed !== undefined) waiting.set(nameOf({ spec }), `it depends on ${missed}`)
    }
  return waiting
}

function startsTasks({ finished }: StackCopy, spec: ServiceSpec): boolean {
  return spec.replicated?.replicas !== 0 && (finished.get(nameOf({ spec }))?.length ?? 0) === 0
}

/** Whether the service is a job that had failed before the backup. */
export function hasFailed({ finished }: StackCopy, name: string): boolean {
  return finished.get(name)?.some(task => stateOf(task) !== 'complete') === true
}

function jobNotes(copy: StackCopy, spec: ServiceSpec): readonly string[] {
  const name = nameOf({ spec })
  if (hasFailed(copy, name)) return ['it had failed, and does not run again']
  const isScheduled = spec.annotations?.labels['swarm.cronjob.schedule'] !== undefined
  return isJobMode(serviceMode({ spec })) && !isScheduled && startsTasks(copy, spec) ? ['this job runs again'] : []
}

function imageSourceOf(
  view: StoreView,
  { saved, manifest }: OpenBackup,
  spec: ServiceSpec,
  hostnames: readonly string[],
): ImageSource {
  const digests = imagesOfTask(spec.task).flatMap(image => resolveImage(saved, image)?.digest ?? [])
  if (manifest.images.some(({ digest, blobs }) => digests.includes(digest) && blobs.length === 0)) return 'missing'
  if (hostnames.length > 0 && nodesWithout(view, spec, hostnames).length === 0) return 'present'
  return digests.length > 0 ? 'saved' : 'pull'
}

/** The ids of those of the nodes on which no running task shows that they have the service's images. */
export function nodesWithout(view: StoreView, spec: ServiceSpec, hostnames: readonly string[]): readonly string[] {
  const isRunOn = (nodeId: string, image: string): boolean =>
    view.tasksOfNode(nodeId).some(task => isRunning(task) && imagesOfTask(task.spec).includes(image))
  return view
    .list('node')
    .filter(({ description, status }) => status?.state === 'ready' && hostnames.includes(description?.hostname ?? ''))
    .filter(({ id }) => !imagesOfTask(spec.task).every(image => isRunOn(id, image)))
    .map(({ id }) => id)
}

export function isRunning(task: Task): boolean {
  return stateOf(task) === 'running' && isTaskDesired(task)
}

/** Whether replacing the stack would cause an outage if this service failed to start. One that is down causes none. */
export function isAtStake(view: StoreView, stack: string, name: string): boolean {
  const runs = ({ id }: Service): boolean => view.tasksOfService(id).some(isRunning)
  const present = stack === '' ? [] : (servicesByStack(view).get(stack) ?? [])
  const same = present.find(service => nameOf(service) === name)
  return same === undefined ? present.some(runs) : runs(same)
}

/** The way to restore a stack although a successor will not start. */
export function overrideHint(stack: string): string {
  return `to restore regardless, first run "shoal stack rm ${stack}", and then pass --backup`
}

function obstacleOf(view: StoreView, copy: StackCopy, services: readonly PlannedService[]): string {
  // The rehearsal places all tasks at once, and so cannot place one that waits for its neighbour.
  const followsOthers = (name: string): boolean =>
    copy.content.services.some(
      spec =>
        nameOf({ spec }) === name &&
        (ownersOf(spec.task, spec.annotations).length > 0 ||
          spec.task?.placement?.constraints.some(text => /^\s*service\./i.test(text))),
    )
  const [why] = services
    .filter(({ name }) => isAtStake(view, copy.name, name))
    .flatMap(({ name, step, notes, hostnames, unplaced }) => {
      if (step === 'wait') return view.findByName('service', name) ? `service ${name} would wait: ${notes[0]}` : []
      const isUnplaced = unplaced !== '' && hostnames.length === 0 && !followsOthers(name)
      return isUnplaced ? `service ${name}: ${unplaced}; make room for it` : []
    })
  return why === undefined ? '' : `${why}; ${overrideHint(copy.name)}`
}

function constraintChange(old: ServiceSpec | undefined, spec: ServiceSpec): readonly string[] {
  const [before = [], after = []] = [old, spec].map(each => each?.task?.placement?.constraints)
  const gone = before.filter(text => !after.includes(text)).join(', ')
  const added = after.filter(text => !before.includes(text)).join(', ')
  if (gone === '') return []
  const change = added === '' ? 'is dropped' : `becomes ${added}`
  return [`the constraint ${gone} of ${nameOf({ spec })} ${change}; change its Compose file likewise`]
}

function droppedGuards(present: Service | undefined, spec: ServiceSpec): readonly string[] {
  const labels = spec.annotations?.labels ?? {}
  return Object.entries(present?.spec?.annotations?.labels ?? {})
    .filter(([key, value]) => GUARD_LABEL.test(key) && value !== '' && labels[key] !== value)
    .map(([key]) => (labels[key] ? `${key} gets its earlier value` : `its route loses the protection of ${key}`))
}
