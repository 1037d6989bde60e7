import { linkLayoutOf } from '../../../../manager/control/link-order.ts'
import { withNewestValues } from '../../../../manager/store/blob-versions.ts'
import { findObject } from '../../../../manager/store/find-object.ts'
import type { StoreTx, StoreView } from '../../../../manager/store/object-store.ts'
import { managersWithout } from '../../../../manager/store/outdated-managers.ts'
import { isPrimary } from '../../../../manager/store/volume-records.ts'
import { make } from '../../../api/codec/codec.ts'
import { databaseOfProgram } from '../../../api/engine/databases.ts'
import { parseReference } from '../../../api/engine/image-reference.ts'
import type { Service, Task } from '../../../api/generated/objects.ts'
import type { CreateOneOffRequest } from '../../../api/generated/one-offs.ts'
import type { ContainerSpec, NetworkAttachmentConfig, TaskSpec } from '../../../api/generated/specs.ts'
import { versionNeeded, withVersions } from '../../../api/swarm/capability.ts'
import { networksOf } from '../../../api/swarm/defaults.ts'
import { isOneOff } from '../../../api/swarm/one-off.ts'
import { isAboutServices, readConstraint } from '../../../api/swarm/parse-constraint.ts'
import { isTaskDesired, isTaskLive, serviceMode } from '../../../api/swarm/task-state.ts'
import { GROUP_PREFIX } from '../../../api/swarm/validate-cluster-volume.ts'
import { databaseOfSpec, dataMountsOf } from '../../../api/swarm/volume/data-mounts.ts'
import { isNamedBy, isSticky, mountSettings, plainVolumeMounts } from '../../../api/swarm/volume/sticky-mounts.ts'
import { allowsSeveralWriters, SINGLE_WRITER_LABEL, volumeName } from '../../../api/swarm/volume/volume-labels.ts'
import { variableOf } from '../../../api/swarm/secret-variables.ts'
import { ShoalError } from '../../../base/errors.ts'

const LIVE_ONE_OFFS_PER_CLUSTER_MAX = 100
/** Maximum total length of the command and environment, which are written to the Raft store. */
const REQUEST_CHARACTERS_MAX = 256 * 1024
/** Container labels that would make a reverse proxy such as Traefik route requests to the one-off task. */
const ROUTING_LABEL = /^(traefik|caddy)\b/i

/** The replica whose data a one-off task gets. */
interface DataSourceReplica {
  readonly slot: number
  /** The node to run on. If empty, the scheduler chooses, following the slot's sticky volumes. */
  readonly nodeId: string
}

/**
 * Stores a one-off task, which waits at `ready`.
 * @throws ShoalError `object-not-found`, `managers-outdated`, `one-off-refused`
 */
export function createOneOff(
  tx: StoreTx,
  request: CreateOneOffRequest,
  { id, nowMs }: { readonly id: string; readonly nowMs: number },
): Task {
  refuseOldManagers(tx)
  const service = findObject(tx, 'service', request.service)
  const why = limitViolation(tx, request) ?? dataSafetyViolation(tx, service, request)
  if (why !== undefined) throw new ShoalError('failed-precondition', 'one-off-refused', why)
  const { slot, nodeId } = chooseReplica(tx, service, request)
  const annotations = service.spec?.annotations ?? make('Annotations', {})
  const task: Task = {
    ...make('Task', {
      id,
      slot,
      specVersion: service.specVersion,
      desiredState: 'ready',
      annotations: { name: `${annotations.name}.run.${id}` },
      status: { state: 'new', message: 'created', timestampMs: nowMs, appliedAtMs: nowMs },
      oneOff: { serviceId: service.id, isPinned: nodeId !== '', rows: request.rows, columns: request.columns },
    }),
    spec: oneOffSpec(tx, service, request, nodeId),
    serviceAnnotations: annotations,
    ...linkLayoutOf(service),
    // Disable logging: a dump or console session must not reach log servers, or viewers, who may read logs.
    logDriver: make('Driver', { name: 'none' }),
  }
  tx.create('task', task)
  return task
}

/**
 * Requires all managers to support one-off tasks. An older leader would place the task away from its data, and never
 * remove it.
 */
function refuseOldManagers(view: StoreView): void {
  const outdated = managersWithout(view, 'one-off-tasks')
  if (outdated.length === 0) return
  throw new ShoalError(
    'failed-precondition',
    'managers-outdated',
    `one-off tasks need ${versionNeeded('one-off-tasks')} on all managers: upgrade ${withVersions(outdated)}`,
  )
}

function limitViolation(
  view: StoreView,
  { entrypoint, args, env, user, dir }: CreateOneOffRequest,
): string | undefined {
  if ([...entrypoint, ...args].join('') === '') return 'a one-off task needs a command'
  if ([...entrypoint, ...args, ...env, user, dir].join(' ').length > REQUEST_CHARACTERS_MAX)
    return `command and variables are longer than ${REQUEST_CHARACTERS_MAX} characters; send data to standard input`
  const live = view.list('task').filter(task => isOneOff(task) && isTaskLive(task))
  return live.length < LIVE_ONE_OFFS_PER_CLUSTER_MAX
    ? undefined
    : `the cluster has ${LIVE_ONE_OFFS_PER_CLUSTER_MAX} one-off tasks, which is the limit; \`shoal task ls\` lists them`
}

function dataSafetyViolation(view: StoreView, service: Service, request: CreateOneOffRequest): string | undefined {
  const mounts = service.spec?.task?.container?.mounts ?? []
  const grouped = mounts.find(({ type, source }) => type === 'cluster' && source.startsWith(GROUP_PREFIX))
  if (grouped !== undefined)
    return `the service mounts any volume of ${grouped.source}, so a one-off task might not get its data`
  const container = oneOffContainerSpec(service.spec?.task?.container ?? make('ContainerSpec', {}), request)
  const database = databaseOfSpec(container)
  if (database?.isServer === false) return undefined
  const name = database?.name ?? databaseOfProgram([...request.entrypoint, ...request.args].find(Boolean) ?? '')
  // The image or a configuration file may put a server's data into any mount.
  const written = (database === undefined ? dataMountsOf(container) : [database.mount]).find(
    mount => !allowsSeveralWriters(mountSettings(service, mount)),
  )
  if (name === undefined || written === undefined) return undefined
  if (!view.tasksOfService(service.id).some(task => isTaskDesired(task) && isTaskLive(task))) return undefined
  return (
    `a second ${name} server on ${written.source} would corrupt the database; scale the service ` +
    `to 0 first, use --read-only-volumes, or add the label ${SINGLE_WRITER_LABEL}=false`
  )
}

/**
 * Chooses the replica whose volumes the task mounts. Only slots with a task or data qualify, since the scheduler would
 * give any other slot a new, empty volume.
 * @throws ShoalError `one-off-refused` (failed-precondition), `object-not-found`
 */
function chooseReplica(view: StoreView, service: Service, request: CreateOneOffRequest): DataSourceReplica {
  const nodeId = request.node === '' ? '' : findObject(view, 'node', request.node).id
  const [tasks, stored] = [tasksByPreference(view, service), replicasWithData(view, service)]
  const known = [...stored.filter(({ slot }) => tasks.some(task => task.slot === slot)), ...tasks, ...stored]
  const fitting = known.filter(({ slot }) => slot === (request.slot ?? slot))
  if (request.slot !== undefined && fitting.length === 0)
    throw new ShoalError(
      'failed-precondition',
      'one-off-refused',
      `service ${service.spec?.annotations?.name} has neither a task nor data in slot ${request.slot}`,
    )
  const { slot } = fitting.find(each => each.nodeId === nodeId) ?? fitting[0] ?? { slot: firstSlotOf(service) }
  if (nodeId !== '' || !hasUntrackedLocalData(service) || stored.some(each => each.slot === slot))
    return { slot, nodeId }
  return { slot, nodeId: tasks.find(task => task.slot === slot && task.nodeId !== '')?.nodeId ?? '' }
}

/** The service's tasks in order of preference: live and desired first, then lowest slot, then newest. */
function tasksByPreference(view: StoreView, service: Service): readonly Task[] {
  const rank = (task: Task): number => Number(isTaskDesired(task) && isTaskLive(task))
  const age = ({ meta }: Task): number => meta?.createdAtMs ?? 0
  return view
    .tasksOfService(service.id)
    .filter(({ desiredState }) => desiredState !== 'remove')
    .toSorted((a, b) => rank(b) - rank(a) || a.slot - b.slot || age(b) - age(a))
}

/** The slots that are bound to sticky volumes, the primary volume's first. */
function replicasWithData(view: StoreView, service: Service): readonly DataSourceReplica[] {
  const mounts = plainVolumeMounts(service, service.spec?.task).filter(mount => isSticky(service, mount))
  if (mounts.length === 0) return []
  const name = service.spec?.annotations?.name
  return view
    .list('volume')
    .filter(volume => mounts.some(mount => isNamedBy(mount, volumeName(volume))))
    .flatMap(volume => volume.users.filter(user => user.service === name).map(({ slot }) => ({ ...volume, slot })))
    .sort((a, b) => Number(isPrimary(b)) - Number(isPrimary(a)) || a.slot - b.slot)
}

/** Whether the service mounts node-local data that the scheduler does not track: bind mounts or non-sticky volumes. */
function hasUntrackedLocalData(service: Service): boolean {
  const sticky = plainVolumeMounts(service, service.spec?.task).filter(mount => isSticky(service, mount))
  return (service.spec?.task?.container?.mounts ?? []).some(
    mount => mount.type === 'bind' || (mount.type === 'volume' && mount.source !== '' && !sticky.includes(mount)),
  )
}

function firstSlotOf(service: Service): number {
  return serviceMode(service) === 'replicated' ? 1 : 0
}

/**
 * Builds the task spec: the service's template with the requested command. Drops what only replicas need: aliases,
 * fixed addresses, the health check, hooks, restarts, reservations and spreading rules.
 * @param nodeId pins the task to this node; empty for any node that suits the service
 */
function oneOffSpec(view: StoreView, service: Service, request: CreateOneOffRequest, nodeId: string): TaskSpec {
  const spec = (service.spec && withNewestValues(view, service.spec).task) ?? make('TaskSpec', {})
  const { resources, placement = make('Placement', {}) } = spec
  const constraints = placement.constraints.filter(text => {
    const constraint = readConstraint(text)
    return constraint === undefined || !isAboutServices(constraint)
  })
  return {
    ...spec,
    container: oneOffContainerSpec(spec.container ?? make('ContainerSpec', {}), request),
    networks: oneOffNetworkAttachments(view, service),
    restart: make('RestartPolicy', { condition: 'none' }),
    placement: {
      ...placement,
      constraints: nodeId === '' ? constraints : [...constraints, `node.id==${nodeId}`],
      preferences: [],
      replicasMax: 0,
    },
    // Reserve no CPU or memory, since the node with the data may have no room for another replica. Devices stay
    // reserved, or the task would get none.
    ...(resources?.reservations !== undefined && {
      resources: { ...resources, reservations: { ...resources.reservations, nanoCpus: 0, memoryBytes: 0 } },
    }),
  }
}

function oneOffContainerSpec(spec: ContainerSpec, request: CreateOneOffRequest): ContainerSpec {
  const replaced = new Set(request.env.map(variableName))
  return {
    ...spec,
    ...(request.image !== undefined && otherImage(spec, request.image)),
    command: request.entrypoint.length > 0 ? request.entrypoint : spec.command,
    args: request.args,
    env: [...spec.env.filter(entry => !replaced.has(variableName(entry))), ...request.env.map(escapeTemplate)],
    secrets: spec.secrets.filter(reference => !replaced.has(variableOf(reference) ?? '')),
    user: request.user || spec.user,
    dir: request.dir || spec.dir,
    tty: request.tty,
    openStdin: request.openStdin,
    ...(request.init && { init: true }),
    // Clear the hostname: with `hostname: db`, a client in this task would resolve db to its own container.
    hostname: '',
    healthcheck: make('HealthConfig', { test: ['NONE'] }),
    labels: Object.fromEntries(Object.entries(spec.labels).filter(([name]) => !ROUTING_LABEL.test(name))),
    mounts: spec.mounts.map(mount =>
      request.readOnlyVolumes && mount.type !== 'tmpfs' && mount.source !== '' ? { ...mount, readOnly: true } : mount,
    ),
    ...(spec.host !== undefined && { host: { ...spec.host, aliases: [], hostIps: {}, postStart: [], preStop: [] } }),
  }
}

/** The service's registry login goes only to the repository that it was given for. */
function otherImage(spec: ContainerSpec, image: string): Pick<ContainerSpec, 'image' | 'registryAuth'> {
  const isSameRepository = parseReference(image).repository === parseReference(spec.image).repository
  return { image, registryAuth: isSameRepository ? spec.registryAuth : '' }
}

function oneOffNetworkAttachments(view: StoreView, { spec }: Service): readonly NetworkAttachmentConfig[] {
  return networksOf(spec)
    .filter(({ target }) => view.get('network', target)?.spec?.ingress !== true)
    .map(network => ({ ...network, aliases: [], addresses: [] }))
}

function variableName(entry: string): string {
  return entry.split('=', 1)[0] ?? ''
}

/** Escapes `{{` in a variable's value. Nodes expand a spec's variables as templates, but a request's are literal. */
function escapeTemplate(entry: string): string {
  const at = variableName(entry).length
  return entry.slice(0, at) + entry.slice(at).replace(/\{{2,}/g, braces => `{{"${braces}"}}`)
}
