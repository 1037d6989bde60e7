import type { Service, StackRevision } from '../../src/api/generated/objects.ts'
import type { Annotations, ConfigSpec, SecretSpec, ServiceSpec } from '../../src/api/generated/specs.ts'
import type { ChangeStackRequest, StackChange, StackContent } from '../../src/api/generated/stacks.ts'
import { invalidSpec } from '../../src/api/swarm/validate-annotations.ts'
import {
  AFTER_FAILURE,
  HELD_REPLICAS_LABEL,
  revisionCause,
  STACK_LABEL,
  STOPPED_LABEL,
} from '../../src/api/swarm/stack.ts'
import { ShoalError, withErrorPrefix } from '../../src/base/errors.ts'
import { oldValuesIn, wouldRunAgain } from '../control/blob-values.ts'
import { withOwnHostSettings } from '../control/host-settings.ts'
import { checkNewCertificate } from '../control/check-own-certificates.ts'
import { removeService } from '../control/service-commands.ts'
import { adjustedSpec } from '../store/admission-hooks.ts'
import type { Blob, BlobKind } from '../store/blob-versions.ts'
import type { StoreTx, StoreView } from '../store/object-store.ts'
import { applyBlob, applyClusterVolume, applyNetwork } from './apply-resources.ts'
import { applyServices } from './apply-services.ts'
import { withHeldReplicas, withoutRerun } from './restored-jobs.ts'
import { restoredVersion, withoutKeptValues } from './restored-values.ts'
import { hasSpecOf, specIn, type BlobUse } from '../control/revision-content.ts'
import { findTarget, type RollbackTarget } from './rollback-target.ts'
import { stackChange } from './stack-change.ts'
import { clientSpecOf, nameOf, stackObjects } from '../store/stack-objects.ts'

const STACK_NAME = /^[a-zA-Z0-9][a-zA-Z0-9_-]*$/
/** Size limit of a stack file. Each revision keeps one. */
const FILE_BYTES_MAX = 2 ** 20

export interface AppliedStack extends Pick<
  StackRevision,
  'cause' | 'message' | 'file' | 'commit' | 'origin' | 'rollbackTo' | 'inputs' | 'person'
> {
  readonly changes: readonly StackChange[]
}

/**
 * Changes the stack to the requested content. Services are removed first, which frees their ports.
 * @throws the errors of the control service for one object, with its name; `no-such-revision`, `revision-incomplete`
 */
export function applyStack(
  tx: StoreTx,
  request: ChangeStackRequest,
  nextId: () => string,
  nowMs: number,
): AppliedStack {
  const { name } = request
  if (!STACK_NAME.test(name)) throw invalidSpec(`invalid stack name "${name}": use letters, digits, "-" and "_"`)
  const target = request.content === undefined ? findTarget(tx.get('stack', name), name, request.revision) : undefined
  const revision = target?.revision
  const sourceOf = (service: string): StackRevision | undefined => target?.substitutes.get(service) ?? revision
  const { restored, kept = [] } = revision === undefined ? {} : withoutKeptValues(tx, request, revision)
  const content =
    restored === undefined
      ? tx.hooks.reduce((asked, each) => each.adjustStack?.(tx, name, asked) ?? asked, labelled(request.content, name))
      : contentOf(tx, name, restored)
  if (content.file.length > FILE_BYTES_MAX)
    throw invalidSpec(`the stack file is larger than ${FILE_BYTES_MAX} bytes; put large data into files of configs`)
  refuseDuplicateNames(content)
  const { services } = stackObjects(tx, name)
  const inFile = [...content.services.map(spec => nameOf({ spec })), ...content.skippedServices]
  const wanted = new Set(inFile.map(name => name.toLowerCase()))
  const orphans = services.filter(service => !wanted.has(nameOf(service).toLowerCase()))
  const isPruned = request.prune || revision !== undefined
  const removed = isPruned ? orphans : []
  const changes: StackChange[] = removed.map(service => {
    const before = { service: clientSpecOf(tx, service) }
    return stackChange({ kind: 'service', action: 'remove', id: service.id, name: nameOf(service), before })
  })
  for (const { id } of removed) removeService(tx, id)
  for (const spec of content.networks) changes.push(applyNetwork(tx, spec, nextId()))
  const secretsBefore = new Map(
    content.secrets.map(spec => [nameOf({ spec }).toLowerCase(), tx.findByName('secret', nameOf({ spec }))?.spec]),
  )
  changes.push(...kept)
  for (const spec of content.secrets) changes.push(applyBlob(tx, 'secret', spec, nextId()))
  for (const spec of content.configs) changes.push(applyBlob(tx, 'config', spec, nextId()))
  for (const spec of content.clusterVolumes) changes.push(applyClusterVolume(tx, spec, nextId()))
  const specToDeploy = (spec: ServiceSpec): ServiceSpec => {
    const present = tx.findByName('service', nameOf({ spec }))
    return withHeldReplicas(adjustedSpec(tx, spec, present), present)
  }
  const specToRestore = (spec: ServiceSpec): ServiceSpec => {
    const source = sourceOf(nameOf({ spec }))
    if (source === undefined) return spec
    const held = withoutRerun(tx, source, keepManualChanges(tx, request, specIn(source, nameOf({ spec })) ?? spec))
    return withOwnHostSettings(held, tx.findByName('service', nameOf({ spec }))?.spec)
  }
  const blobIdOf = (use: BlobUse): string | undefined => {
    const source = sourceOf(use.service)
    return source === undefined ? tx.findByName(use.kind, use.name)?.id : restoredVersion(tx, request, source, use)
  }
  changes.push(
    ...applyServices(
      tx,
      revision === undefined ? content.services.map(specToDeploy) : content.services.map(specToRestore),
      { existing: services, leftBehind: orphans.map(({ id }) => id), blobIdOf },
      nextId,
      nowMs,
    ),
  )
  if (revision !== undefined) markRestored(tx, services)
  // Check certificates last, since a service and its certificate may change their host name together.
  for (const { kind, action, name } of changes)
    if (kind === 'secret' && action === 'update')
      withErrorPrefix(`secret ${name}`, () =>
        checkNewCertificate(tx, name, secretsBefore.get(name.toLowerCase()), nowMs),
      )
  return {
    changes: target === undefined ? changes : changes.map(change => withRollbackWarnings(change, target)),
    cause: revision === undefined ? 'deployment' : request.afterFailure ? 'automatic-rollback' : 'manual-rollback',
    rollbackTo: revision?.number,
    inputs: request.content?.inputs,
    message: revision === undefined ? '' : rollbackMessage(tx, request, revision, changes),
    person: revision === undefined || request.afterFailure === true ? undefined : request.person,
    file: content.file,
    commit: content.commit,
    origin: content.origin,
  }
}

/** Nobody reads the plan of an automatic rollback, so its message names the old values that are in use afterwards. */
function rollbackMessage(
  view: StoreView,
  { name, afterFailure }: ChangeStackRequest,
  { number }: StackRevision,
  changes: readonly StackChange[],
): string {
  if (afterFailure !== true) return `rollback to ${number}`
  const old = new Set([
    ...changes.flatMap(change => (change.kind === 'secret' && change.dataChanged ? `secret ${change.name}` : [])),
    ...stackObjects(view, name).services.flatMap(service =>
      wouldRunAgain(view, service) ? [] : oldValuesIn(view, service.spec?.task),
    ),
  ])
  const values = old.size === 0 ? '' : `, with the old value of ${[...old].join(' and ')},`
  return `rollback to ${number}${values}${AFTER_FAILURE}`
}

/** Says if a secret gets an old value, a service does not get the target revision's version, or it is stopped. */
function withRollbackWarnings(change: StackChange, { revision, substitutes }: RollbackTarget): StackChange {
  const source = (change.kind === 'service' && substitutes.get(change.name)) || revision
  const [before = 0, after] = [change.before, change.after].map(spec => spec?.service?.replicated?.replicas)
  const problems = [...change.problems]
  if (change.kind === 'secret' && change.dataChanged && problems.length === 0)
    problems.push(`brings back the value of revision ${revision.number}, which has been replaced`)
  if (source !== revision)
    problems.push(
      `it gets its version of revision ${source.number}, because that of ${revision.number} has not run well`,
    )
  const { service: spec } = change.after ?? {}
  const { [HELD_REPLICAS_LABEL]: held, ...labels } = spec?.annotations?.labels ?? {}
  if (spec !== undefined && held !== undefined && !(STOPPED_LABEL in labels)) {
    // How the job is held is internal, so the plan shows it with the replicas and labels that it has now.
    const present = change.before?.service
    const wasHeld = present?.annotations?.labels[HELD_REPLICAS_LABEL]
    const annotations = { name: change.name, labels: { ...labels, ...(wasHeld && { [HELD_REPLICAS_LABEL]: wasHeld }) } }
    const shown = { ...spec, annotations, replicated: present?.replicated ?? { replicas: Number(held) } }
    return {
      ...change,
      after: { service: shown },
      problems: [...problems, 'it is not run again until the next deployment'],
    }
  }
  if (before > 0 && after === 0)
    problems.push(`the rollback stops it, because it has 0 replicas in revision ${source.number}`)
  return { ...change, problems }
}

/**
 * The spec to restore when a failed deployment is rolled back. Manual scaling since then is kept. An automatic rollback
 * also keeps manual changes to services that the deployment did not wait for.
 */
function keepManualChanges(view: StoreView, request: ChangeStackRequest, spec: ServiceSpec): ServiceSpec {
  const name = nameOf({ spec })
  const failed = view.get('stack', request.name)?.revisions.findLast(each => revisionCause(each) !== 'outside-change')
  // `unconfirmed`: a client has watched the revision, and it has not succeeded.
  if (request.afterFailure !== true && failed?.unconfirmed !== true) return spec
  const deployed = failed?.services.find(each => nameOf({ spec: each }) === name)
  const present = view.findByName('service', name)
  const isUnaffectedByFailure =
    request.afterFailure === true && failed?.outcome !== undefined && !failed.awaited.includes(name)
  if (isUnaffectedByFailure && present !== undefined && !hasSpecOf(view, failed, present))
    return clientSpecOf(view, present) ?? spec
  const { replicated } = present?.spec ?? {}
  const isScaled =
    deployed !== undefined && replicated !== undefined && replicated.replicas !== deployed.replicated?.replicas
  return isScaled && spec.replicated !== undefined ? { ...spec, replicated } : spec
}

/**
 * Marks the services that a rollback changed, so that their updates skip error-rate checks and the pause of
 * `shoal.update.pause-after`.
 */
function markRestored(tx: StoreTx, before: readonly Service[]): void {
  for (const { id, specVersion } of before) {
    const service = tx.get('service', id)
    if (service !== undefined && service.specVersion !== specVersion)
      tx.update('service', { ...service, restoredSpecVersion: service.specVersion })
  }
}

/** The maximum number of new ids that applyStack() needs. */
export function idsNeeded(view: StoreView, { name, content }: ChangeStackRequest): number {
  const all = content === undefined ? (view.get('stack', name)?.revisions ?? []) : [content]
  return (
    (content?.clusterVolumes.length ?? 0) +
    Math.max(
      0,
      ...all.map(
        ({ networks, secrets, configs, services }) =>
          networks.length + secrets.length + configs.length + services.length,
      ),
    )
  )
}

/** The content of a revision, with the data of its secrets and configs. */
function contentOf(view: StoreView, name: string, revision: StackRevision): StackContent {
  const { networks, services, file, commit, origin } = revision
  const blob = (kind: BlobKind, id: string, annotations: Annotations | undefined): Blob['spec'] => {
    const spec = view.get(kind, id)?.spec
    if (spec !== undefined) return { ...spec, ...(annotations !== undefined && { annotations }) }
    throw new ShoalError(
      'failed-precondition',
      'revision-incomplete',
      `revision ${revision.number} of the stack ${name} needs the ${kind} ${annotations?.name ?? id} with the data ` +
        'of that time, which was removed; deploy a stack file instead',
    )
  }
  return {
    networks,
    clusterVolumes: [],
    skippedServices: [],
    services,
    file,
    ...(commit !== undefined && { commit }),
    ...(origin !== undefined && { origin }),
    secrets: revision.secrets.map(({ id, annotations }) => blob('secret', id, annotations) as SecretSpec),
    configs: revision.configs.map(({ id, annotations }) => blob('config', id, annotations) as ConfigSpec),
  }
}

/** Adds the stack's label, by which the stock CLI recognises its objects too. */
function labelled(content: StackContent | undefined, stack: string): StackContent {
  const withStackLabel = <T extends { readonly annotations?: Annotations }>(spec: T): T => {
    const { name = '', labels = {} } = spec.annotations ?? {}
    return { ...spec, annotations: { name, labels: { ...labels, [STACK_LABEL]: stack } } }
  }
  const { networks = [], secrets = [], configs = [], services = [], file = '', commit, origin } = content ?? {}
  return {
    networks: networks.map(withStackLabel),
    secrets: secrets.map(withStackLabel),
    configs: configs.map(withStackLabel),
    clusterVolumes: (content?.clusterVolumes ?? []).map(withStackLabel),
    services: services.map(withStackLabel),
    skippedServices: content?.skippedServices ?? [],
    file,
    ...(commit !== undefined && { commit }),
    ...(origin !== undefined && { origin }),
  }
}

function refuseDuplicateNames(content: StackContent): void {
  for (const kind of ['networks', 'secrets', 'configs', 'services'] as const) {
    const names = new Set<string>()
    for (const { annotations } of content[kind]) {
      const name = annotations?.name ?? ''
      if (names.has(name.toLowerCase())) throw invalidSpec(`the stack has two ${kind} of the name ${name}`)
      names.add(name.toLowerCase())
    }
  }
}
