/** One stack as a backup has it, and the transaction that starts it. */
import { newTask } from '../../../../manager/orchestrator/new-task.ts'
import { applyBlob, applyNetwork } from '../../../../manager/stack/apply-resources.ts'
import { applyServices } from '../../../../manager/stack/apply-services.ts'
import { changeStack } from '../../../../manager/stack/change-stack.ts'
import { blobIdsOf, blobNameOf, type BlobKind } from '../../../../manager/store/blob-versions.ts'
import type { ObjectTypes, StoreTx, StoreView } from '../../../../manager/store/object-store.ts'
import { rolloutOf } from '../../../../manager/store/rollout.ts'
import { clientSpecOf, nameOf, stackObjects } from '../../../../manager/store/stack-objects.ts'
import { make } from '../../../api/codec/codec.ts'
import type { SavedVolume } from '../../../api/generated/cluster-backups.ts'
import type { Service, Task, Volume } from '../../../api/generated/objects.ts'
import type { Annotations, ContainerSpec, ServiceSpec } from '../../../api/generated/specs.ts'
import type { StackContent } from '../../../api/generated/stacks.ts'
import { networksOf } from '../../../api/swarm/defaults.ts'
import { stackOf } from '../../../api/swarm/stack.ts'
import { isNamedBy } from '../../../api/swarm/volume/sticky-mounts.ts'
import { volumeName } from '../../../api/swarm/volume/volume-labels.ts'
import { CHECK_LABEL } from '../model.ts'
import { servicesByStack } from './coverage.ts'
import type { OpenBackup } from './manifest.ts'
import { NodeMap } from './node-map.ts'
import { backupError } from './records.ts'
import { RunContext } from './run-context.ts'

/** A rollout has no deadline while a job runs, and the other runs must get their turn. */
const START_MS_MAX = 3_600_000

export interface VolumeCopyOrder {
  readonly saved: SavedVolume
  /** The volume's name in the snapshot. */
  readonly source: string
  /** The record of that time, with the name and the users that it is to get. */
  readonly record: Volume
  /** Those of its mount, by which `compose down -v` finds it. */
  readonly labels: Readonly<Record<string, string>>
  /** A volume on its node, whose data it takes instead of a snapshot. */
  readonly setAside?: string | undefined
}

export interface StackCopy {
  /** Empty for the services outside all stacks. */
  readonly name: string
  readonly content: StackContent
  /** What its services use beyond their stack. It is created only if it is missing. */
  readonly shared: Pick<StackContent, 'networks' | 'secrets' | 'configs'>
  /** By service name: the tasks of jobs that must not run again. */
  readonly finished: ReadonlyMap<string, readonly Task[]>
  readonly volumes: readonly VolumeCopyOrder[]
  /** Names of the services whose routes did not verify certificates, and must keep working. */
  readonly unverified?: readonly string[]
}

export function copyOfStack({ saved, manifest }: OpenBackup, name: string, nodes: NodeMap): StackCopy {
  const services = servicesByStack(saved).get(name) ?? []
  const own = stackObjects(saved, name)
  const isOwn = (spec: { readonly annotations?: Annotations }): boolean => stackOf(spec.annotations) === name
  const blobsOf = <Kind extends BlobKind>(kind: Kind, newest: readonly ObjectTypes[Kind][]) => {
    const used = services.flatMap(({ spec }) => blobIdsOf(spec?.task, kind)).flatMap(id => saved.get(kind, id) ?? [])
    // The version that the services have used replaces the newest.
    return [...new Map([...newest, ...used].map(blob => [blobNameOf(blob), blob])).entries()].map(
      ([blobName, { spec }]) => ({
        ...spec,
        data: spec?.data ?? new Uint8Array(),
        annotations: saved.findByName(kind, blobName)?.spec?.annotations ?? { name: blobName, labels: {} },
      }),
    )
  }
  const attached = services
    .flatMap(({ spec }) => networksOf(spec))
    .flatMap(({ target }) => saved.get('network', target) ?? [])
  const networks = [...new Set([...own.networks, ...attached])].flatMap(({ spec }) => spec ?? [])
  const [secrets, configs] = [blobsOf('secret', own.secrets), blobsOf('config', own.configs)]
  const select = (isWanted: typeof isOwn): StackCopy['shared'] => ({
    networks: networks.filter(isWanted),
    secrets: secrets.filter(isWanted),
    configs: configs.filter(isWanted),
  })
  const { file, commit, origin } = saved.get('stack', name)?.revisions.findLast(({ client }) => client !== '') ?? {}
  return {
    name,
    content: make('StackContent', {
      ...select(isOwn),
      services: services.map(service => nodes.mapSpec(specOf(saved, service))),
      file,
      commit,
      origin,
    }),
    unverified: services.filter(({ verifiesTls }) => verifiesTls !== true).map(nameOf),
    shared: select(spec => !isOwn(spec)),
    finished: new Map(
      services.map(service => [
        nameOf(service),
        saved.tasksOfService(service.id).map(task => ({ ...task, nodeId: nodes.candidatesFor(task.nodeId)[0].id })),
      ]),
    ),
    volumes: manifest.volumes.flatMap(volume => {
      const record = saved.get('volume', volume.id)
      if (record === undefined || volume.stack !== name) return []
      const source = volumeName(record)
      const mount = services
        .flatMap(({ spec }) => spec?.task?.container?.mounts ?? [])
        .find(each => isNamedBy(each, source))
      return { saved: volume, source, record, labels: mount?.volume?.labels ?? {} }
    }),
  }
}

/** The spec as a client would send it, but with its replicas and its registry login. */
function specOf(saved: StoreView, service: Service): ServiceSpec {
  const { replicated, task } = service.spec ?? {}
  const spec = {
    ...(clientSpecOf(saved, service) ?? make('ServiceSpec', {})),
    replicated: replicated && service.schedule ? { replicas: 0 } : replicated,
  }
  return withContainer(spec, () => ({ registryAuth: task?.container?.registryAuth ?? '' }))
}

export function withContainer(
  spec: ServiceSpec,
  change: (container: ContainerSpec) => Partial<ContainerSpec>,
): ServiceSpec {
  const { task } = spec
  return task?.container === undefined
    ? spec
    : { ...spec, task: { ...task, container: { ...task.container, ...change(task.container) } } }
}

/**
 * Replaces the stack's services with those of the copy. They are not updated, because an update would keep the newer
 * code running on the older data until the older code had proved itself.
 * @returns the warnings that a deployment of the stack would give
 */
export function startCopy(tx: StoreTx, copy: StackCopy, nextId: () => string, nowMs: number): readonly string[] {
  const { name, content, shared } = copy
  const isMissing = (kind: BlobKind | 'network', spec: { readonly annotations?: Annotations }): boolean =>
    tx.findByName(kind, nameOf({ spec })) === undefined
  for (const spec of shared.networks) if (isMissing('network', spec)) applyNetwork(tx, spec, nextId())
  for (const spec of shared.secrets) if (isMissing('secret', spec)) applyBlob(tx, 'secret', spec, nextId())
  for (const spec of shared.configs) if (isMissing('config', spec)) applyBlob(tx, 'config', spec, nextId())
  if (content.services.length === 0) return []
  for (const { id } of stackObjects(tx, name).services) tx.remove('service', id)
  const changes =
    name === ''
      ? applyServices(
          tx,
          content.services,
          { existing: [], leftBehind: [], blobIdOf: use => tx.findByName(use.kind, use.name)?.id },
          nextId,
          nowMs,
        )
      : changeStack(tx, make('ChangeStackRequest', { name, content, client: 'shoal' }), nextId, nowMs).changes
  for (const { verifiesTls, ...service } of servicesOfCopy(tx, copy))
    if (verifiesTls === true && copy.unverified?.includes(nameOf(service)) === true) tx.update('service', service)
  for (const service of servicesOfCopy(tx, copy))
    for (const { slot, nodeId, status, desiredState } of copy.finished.get(nameOf(service)) ?? []) {
      const task = newTask({ id: nextId(), service, cluster: tx.cluster(), nowMs, slot, nodeId, desiredState })
      tx.create('task', {
        ...task,
        status: status && { ...status, appliedAtMs: nowMs },
        jobIteration: service.jobStatus?.iteration,
      })
    }
  return changes.flatMap(change =>
    change.kind === 'service' ? change.problems.map(problem => `service ${change.name}: ${problem}`) : [],
  )
}

export function servicesOfCopy(view: StoreView, { content }: StackCopy): readonly Service[] {
  return content.services.flatMap(spec => view.findByName('service', nameOf({ spec })) ?? [])
}

/** Waits until all services have run well. @throws ShoalError `cluster-backup-failed` for the first that fails */
export async function awaitCopy(run: RunContext, copy: StackCopy): Promise<void> {
  const inState = (state: string): Service | undefined =>
    servicesOfCopy(run.view, copy).find(service => rolloutOf(service).state === state)
  await run.until(() => inState('failed') !== undefined || inState('running') === undefined, START_MS_MAX)
  const late = inState('failed') ?? inState('running')
  if (late === undefined) return
  const hasCheck = run.order.action === 'test' && CHECK_LABEL in (late.spec?.annotations?.labels ?? {})
  const what = `failed to start${hasCheck ? `, or to pass its ${CHECK_LABEL}` : ''}`
  throw backupError(`service ${nameOf(late)} ${what}: ${rolloutOf(late).reason || 'it took over an hour'}`)
}
