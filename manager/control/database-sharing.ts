/** The managers' side of the rule against two database servers on the same files. */
import { isDeepStrictEqual } from 'node:util'
import { isDatabaseImage, isFirstStartVariable, type Database } from '../../src/api/engine/databases.ts'
import { parseReference } from '../../src/api/engine/image-reference.ts'
import type { Service } from '../../src/api/generated/objects.ts'
import type { ContainerSpec, Mount } from '../../src/api/generated/specs.ts'
import { jobSizeOf, replicasOf } from '../../src/api/swarm/defaults.ts'
import { orReason } from '../../src/api/swarm/labels/label-values.ts'
import { isNamedForStack } from '../../src/api/swarm/stack-image-names.ts'
import { isComposeService, stackOf } from '../../src/api/swarm/stack.ts'
import { GROUP_PREFIX } from '../../src/api/swarm/validate-cluster-volume.ts'
import { databaseOfSpec, dataMountsOf, pinnedHosts, type DataMount } from '../../src/api/swarm/volume/data-mounts.ts'
import { isSticky, mountSettings, plainVolumeMounts } from '../../src/api/swarm/volume/sticky-mounts.ts'
import { allowsSeveralWriters, SINGLE_WRITER_LABEL } from '../../src/api/swarm/volume/volume-labels.ts'
import { secretVariablesOf } from '../../src/api/swarm/secret-variables.ts'
import { memoize } from '../../src/base/memoize.ts'
import { tryAutoscaleLabels } from '../autoscale/autoscale-labels.ts'
import { findDependencies } from '../start-order/dependencies.ts'
import type { StoreView } from '../store/object-store.ts'
import { nameOf } from '../store/stack-objects.ts'

/** Template fields whose values differ per service (PER_SERVICE) or per task (PER_TASK). */
export const PER_SERVICE = /\.Service\b|\.Task\.(?:ID|Name)\b/
const PER_TASK = /\.Task\.(?:ID|Name)\b/

const AFTER_RENAME =
  'After a rename, remove the old service first, or deploy with --prune; otherwise give each its own volume'
const OVERRIDE = `If several writers are safe, add the label ${SINGLE_WRITER_LABEL}=false`

export interface DatabaseProblem {
  readonly cause: string
  readonly remedy: string
}

/** A service's writable mount, and the database whose files it holds, if any. */
interface Writer {
  readonly service: Service
  readonly mount: Mount
  readonly database: Database | undefined
}

const writersBySource = memoize((services: readonly Service[]) => {
  const index = new Map<string, Service[]>()
  for (const service of services)
    for (const source of new Set(dataMountsOf(containerOf(service)).map(mount => mount.source)))
      index.set(source, [...(index.get(source) ?? []), service])
  return index
})

/**
 * The ways in which a service would run a second server on a database's files.
 * @param leftBehind ids of services that the stack file of this deployment no longer has
 * @returns the problems, in the same words from the side of either service
 */
export function databaseProblems(
  view: StoreView,
  service: Service,
  leftBehind: readonly string[] = [],
): readonly DatabaseProblem[] {
  const stack = stackOf(service.spec?.annotations)
  return writersOf(view, service).flatMap(writer => {
    const others = (writersBySource(view.list('service')).get(writer.mount.source) ?? [])
      .filter(({ id }) => id !== service.id)
      .flatMap(other => writersOf(view, other))
      .filter(other => haveSameStorage(writer, other) && !areSequential(view, service, other.service))
    return [
      ...replicaProblems(writer),
      ...others.flatMap(other => {
        const isRenamed = leftBehind.includes(other.service.id)
        const isOfSameStack = stack !== undefined && stack === stackOf(other.service.spec?.annotations)
        return pairProblem(writer, other, { isRenamed, isOfSameStack }) ?? []
      }),
    ]
  })
}

/** The database whose files a service mounts. For a built or renamed image, task statuses identify it. */
function databaseOfService(view: StoreView, service: Service): Database<DataMount> | undefined {
  const container = containerOf(service)
  if (dataMountsOf(container).length === 0) return undefined
  const reporting = view
    .tasksOfService(service.id)
    .find(
      ({ status, spec }) =>
        status?.database !== undefined &&
        haveSameCommand(spec?.container, container) &&
        repositoryOf(spec?.container) === repositoryOf(container),
    )
  return databaseOfSpec(container, reporting?.status?.database)
}

/** Warns of changed variables that a database with existing data ignores. */
export function firstStartWarnings(view: StoreView, before: Service, service: Service): readonly string[] {
  const [old, database] = [before, service].map(each => databaseOfService(view, each))
  if (database === undefined || database.files !== old?.files) return []
  const hasNeverRun = service.lastGood !== undefined && service.lastGood.spec === undefined
  const [oldSettings, newSettings] = [firstStartSettings(before), firstStartSettings(service)]
  const changed = [...newSettings.keys()].filter(name => newSettings.get(name) !== oldSettings.get(name))
  if (hasNeverRun || changed.length === 0) return []
  return [
    `${database.name} reads ${changed.join(' and ')} only at its first start, so the data in ` +
      `${database.mount.source} keeps the old settings; change them in the database too, with its own client`,
  ]
}

/**
 * The environment variables that a database reads only at its first start, by name. One that is a secret, or names a
 * secret's file, has the secret's version as its value.
 */
function firstStartSettings(service: Service): ReadonlyMap<string, string> {
  const { env = [], secrets = [] } = containerOf(service) ?? {}
  const variables = secretVariablesOf(containerOf(service)).map(({ variable, secretId }) => `${variable}=${secretId}`)
  return new Map(
    [...env, ...variables].flatMap(entry => {
      const [name = '', value = ''] = entry.split(/=(.*)/s)
      const secret = secrets.find(({ file }) => [file?.name, `/run/secrets/${file?.name}`].includes(value))
      return isFirstStartVariable(name) ? [[name, secret?.secretId ?? value] as const] : []
    }),
  )
}

export function tasksAtOnce({ spec }: Service): number {
  if (spec?.replicatedJob !== undefined) return jobSizeOf(spec.replicatedJob).maxConcurrent
  if (spec?.replicated === undefined) return Infinity
  const autoscale = tryAutoscaleLabels(spec)
  return Math.max(replicasOf(spec), typeof autoscale === 'object' ? autoscale.most : 0)
}

export function usesStartFirst({ spec }: Service): boolean {
  return [spec?.update, spec?.rollback].some(config => config?.order === 'start-first')
}

function writersOf(view: StoreView, service: Service): readonly Writer[] {
  const mounts = dataMountsOf(containerOf(service)).filter(
    mount => !allowsSeveralWriters(mountSettings(service, mount)) && !mount.source.startsWith(GROUP_PREFIX),
  )
  if (mounts.length === 0 || tasksAtOnce(service) === 0) return []
  const database = databaseOfService(view, service)
  return mounts.map(mount => ({
    service,
    mount,
    database: database?.mount.target === mount.target ? database : undefined,
  }))
}

function replicaProblems(writer: Writer): readonly DatabaseProblem[] {
  const { service, mount, database } = writer
  const isJob = service.spec?.replicatedJob !== undefined || service.spec?.globalJob !== undefined
  if (database === undefined || PER_TASK.test(database.files) || (isJob && !database.isServer)) return []
  const isOnePerNode = tasksAtOnce(service) === Infinity || service.spec?.task?.placement?.replicasMax === 1
  const isClusterWide = isRemote(mount) || (isStickyWriter(writer) && isComposeService(service.spec?.annotations))
  const haveOwnFiles =
    /\.Task\.Slot\b/.test(database.files) || (isOnePerNode && (!isClusterWide || /\.Node\b/.test(database.files)))
  const problem = (what: string, remedy: string): DatabaseProblem => ({
    cause: `${what} of service ${nameOf(service)} would run ${twoServers(database)}`,
    remedy: `${remedy}. ${OVERRIDE}`,
  })
  return [
    ...(tasksAtOnce(service) > 1 && !haveOwnFiles
      ? [problem('several replicas', 'Keep one replica, or give each its own volume with "name: NAME-{{.Task.Slot}}"')]
      : []),
    ...(usesStartFirst(service) ? [problem('a start-first update', 'Use stop-first')] : []),
  ]
}

function twoServers({ name, mount }: Database): string {
  return `two ${name} servers on ${mount.source}, which corrupts the data`
}

/**
 * The problem, if two services would corrupt a database on the storage that they share: both are known database
 * servers, or they appear to be the same service under two names, as after a rename.
 */
function pairProblem(
  a: Writer,
  b: Writer,
  { isRenamed, isOfSameStack }: { readonly isRenamed: boolean; readonly isOfSameStack: boolean },
): DatabaseProblem | undefined {
  const [ofA, ofB] = [a, b].map(({ service }) => containerOf(service))
  const database = a.database ?? b.database
  const areFilesKnown = a.database !== undefined && b.database !== undefined
  const isSamePath = a.mount.target === b.mount.target
  const isSameSubpath = (a.mount.volume?.subpath ?? '') === (b.mount.volume?.subpath ?? '')
  if (areFilesKnown ? a.database.files !== b.database.files : !isSameSubpath) return undefined
  // Built images are named after their services. Two built images in one stack file count as different programs.
  const isSameImage =
    repositoryOf(ofA) === repositoryOf(ofB) || ((isRenamed || !isOfSameStack) && [a, b].every(isBuilt))
  const isDuplicate = isSamePath && isSameImage && haveSameCommand(ofA, ofB)
  const areLongRunning = [a, b].every(({ service }) => !service.spec?.replicatedJob && !service.spec?.globalJob)
  const areServers = [a, b].every(each => each.database?.isServer)
  const isRenamedServer = isRenamed && isSamePath && (isSameImage || haveSameCommand(ofA, ofB))
  // Any mount of a database image may hold data if the spec does not show which one does: a configuration file can put
  // the files anywhere.
  const mayBeData = areLongRunning && isDatabaseImage(ofA?.image ?? '') && databaseOfSpec(ofA) === undefined
  const clash =
    database === undefined
      ? isDuplicate && (isRenamed || mayBeData)
      : areServers || (areLongRunning && (isDuplicate || isRenamedServer))
  if (!clash) return undefined
  const names = [a, b].map(({ service }) => nameOf(service)).sort()
  const harm = database ? twoServers(database) : `the same image on ${a.mount.source}, which corrupts a database`
  return {
    cause: `services ${names.join(' and ')} would run ${harm}`,
    remedy: `${isOfSameStack ? AFTER_RENAME : 'Give each its own volume'}. ${OVERRIDE}`,
  }
}

/** Whether two mounts are certainly the same storage. Clashes that depend on placement are caught by the node. */
function haveSameStorage(a: Writer, b: Writer): boolean {
  if (a.mount.source !== b.mount.source || PER_SERVICE.test(a.mount.source)) return false
  // A name template may expand differently for a replicated job, whose first task has its node's id as `.Task.Slot`.
  if (a.mount.source.includes('{{') && [a, b].some(({ service }) => service.spec?.replicatedJob)) return false
  const [ofA, ofB] = [a, b].map(({ service }) => pinnedHosts(service.spec?.task?.placement?.constraints)[0])
  return [a, b].every(each => isStickyWriter(each) || isRemote(each.mount)) || (ofA !== undefined && ofA === ofB)
}

/** Whether one service waits for the other to complete, as a database does for a job that upgrades its files. */
function areSequential(view: StoreView, a: Service, b: Service): boolean {
  const awaits = (service: Service, job: Service): boolean =>
    findDependencies(view, service).some(({ target, condition }) => target?.id === job.id && condition === 'completed')
  return awaits(a, b) || awaits(b, a)
}

function isStickyWriter({ service, mount }: Writer): boolean {
  return plainVolumeMounts(service, service.spec?.task).includes(mount) && isSticky(service, mount)
}

/** Whether all nodes see the same files under the mount's name. */
function isRemote({ type, volume }: Mount): boolean {
  const { name = '', options = {} } = volume?.driver ?? {}
  return type === 'cluster' || !['', 'local'].includes(name) || /^(nfs|cifs|smb|ceph)/.test(options['type'] ?? '')
}

function isBuilt({ service }: Writer): boolean {
  return isNamedForStack(repositoryOf(containerOf(service)), stackOf(service.spec?.annotations) ?? '')
}

function containerOf({ spec }: Service): ContainerSpec | undefined {
  return spec?.task?.container
}

function haveSameCommand(a: ContainerSpec | undefined, b: ContainerSpec | undefined): boolean {
  return isDeepStrictEqual([a?.command, a?.args], [b?.command, b?.args])
}

function repositoryOf(container: ContainerSpec | undefined): string {
  const image = container?.image ?? ''
  const reference = orReason(() => parseReference(image))
  return typeof reference === 'string' ? image : reference.repository
}
