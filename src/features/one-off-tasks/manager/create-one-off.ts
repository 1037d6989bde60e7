import { make } from '../../../api/codec/codec.ts'
import { versionNeeded, withVersions } from '../../../api/swarm/capability.ts'
import type { Service, Task } from '../../../api/generated/objects.ts'
import { isOneOff } from '../../../api/swarm/one-off.ts'
import type { CreateOneOffRequest } from '../../../api/generated/one-offs.ts'
import { isTaskDesired, isTaskLive } from '../../../api/swarm/task-state.ts'
import { GROUP_PREFIX } from '../../../api/swarm/validate-cluster-volume.ts'
import { mountSettings } from '../../../api/swarm/volume/sticky-mounts.ts'
import { SINGLE_WRITER_LABEL, storedVolumeSettings } from '../../../api/swarm/volume/volume-labels.ts'
import { ShoalError } from '../../../base/errors.ts'
import { findObject } from '../../../../manager/store/find-object.ts'
import type { StoreTx, StoreView } from '../../../../manager/store/object-store.ts'
import { managersWithout } from '../../../../manager/store/outdated-managers.ts'
import { chooseReplica } from './choose-replica.ts'
import { oneOffSpec } from './one-off-spec.ts'

const ONE_OFFS_MAX = 100
/** Of the command and the variables, which are stored. */
const REQUEST_CHARACTERS_MAX = 256 * 1024
/** Servers that take their files for their own. Their locks do not work across containers, or are missing. */
const DATABASE_SERVER = /(?:^|\/)(?:postgres|mysqld|mariadbd|mongod|redis-server|valkey-server)$/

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
  const why = whyBeyondLimits(tx, request) ?? whyUnsafe(tx, service, request)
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
    // A dump or a console is not for log servers, nor for viewers, who may read logs.
    logDriver: make('Driver', { name: 'none' }),
  }
  tx.create('task', task)
  return task
}

/** One that came to lead would place the task away from its data, and never remove it. */
function refuseOldManagers(view: StoreView): void {
  const outdated = managersWithout(view, 'one-off-tasks')
  if (outdated.length === 0) return
  throw new ShoalError(
    'failed-precondition',
    'managers-outdated',
    `one-off tasks need ${versionNeeded('one-off-tasks')} on all managers: upgrade ${withVersions(outdated)}`,
  )
}

function whyBeyondLimits(
  view: StoreView,
  { entrypoint, args, env, user, dir }: CreateOneOffRequest,
): string | undefined {
  if ([...entrypoint, ...args].join('') === '') return 'a one-off task needs a command'
  if ([...entrypoint, ...args, ...env, user, dir].join(' ').length > REQUEST_CHARACTERS_MAX)
    return `command and variables are longer than ${REQUEST_CHARACTERS_MAX} characters; send data to standard input`
  const live = view.list('task').filter(task => isOneOff(task) && isTaskLive(task))
  return live.length < ONE_OFFS_MAX
    ? undefined
    : `the cluster has ${ONE_OFFS_MAX} one-off tasks, which is the limit; \`shoal task ls\` lists them`
}

function whyUnsafe(view: StoreView, service: Service, request: CreateOneOffRequest): string | undefined {
  const mounts = service.spec?.task?.container?.mounts ?? []
  const grouped = mounts.find(({ type, source }) => type === 'cluster' && source.startsWith(GROUP_PREFIX))
  if (grouped !== undefined)
    return `the service mounts any volume of ${grouped.source}, so a one-off task might not get its data`
  const [program = ''] = [...request.entrypoint, ...request.args].filter(word => word !== '')
  if (!DATABASE_SERVER.test(program) || request.readOnlyVolumes) return undefined
  const written = mounts.find(
    mount =>
      mount.source !== '' &&
      !mount.readOnly &&
      storedVolumeSettings(mountSettings(service, mount)).hasSingleWriter !== false,
  )
  if (written === undefined || !view.tasksOfService(service.id).some(task => isTaskDesired(task) && isTaskLive(task)))
    return undefined
  return (
    `a second ${program} on ${written.source} would corrupt the database; scale the service to 0 first, use ` +
    `--read-only-volumes, or add the label ${SINGLE_WRITER_LABEL}=false`
  )
}
