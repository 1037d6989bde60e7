import { make } from '../../api/codec/codec.ts'
import { ONE_OFFS_RPC } from '../../api/generated/methods.ts'
import type { Task } from '../../api/generated/objects.ts'
import type { CreateOneOffRequest } from '../../api/generated/one-offs.ts'
import { versionNeeded } from '../../api/swarm/capability.ts'
import { isTaskLive, stateOf } from '../../api/swarm/task-state.ts'
import { exitIn } from '../../api/swarm/status-messages.ts'
import { ShoalError } from '../../base/errors.ts'
import { managerCaller } from '../../daemon/api/call-manager.ts'
import type { FeatureApi, FeatureDeps } from '../../daemon/feature.ts'
import { admin, ADMIN, ruledRoute } from '../../http/access/route-rules.ts'
import { list, object, STRINGS } from '../../http/json/shape.ts'
import { json } from '../../http/server/reply.ts'
import type { Handler } from '../../http/server/route.ts'
import type { OneOffJson, OneOffRequestJson } from './model.ts'

const RUN_BODY = object({
  Cmd: STRINGS,
  Entrypoint: STRINGS,
  Env: STRINGS,
  User: 'string',
  WorkingDir: 'string',
  Tty: 'boolean',
  OpenStdin: 'boolean',
  ConsoleSize: list('integer'),
  Init: 'boolean',
  ReadOnlyVolumes: 'boolean',
  Node: 'string',
  Slot: 'integer',
  Image: 'string',
})
/** Maximum rows or columns of a terminal, which are 16-bit numbers. */
const CONSOLE_SIZE_MAX = 65_535

/**
 * API routes for one-off tasks, which run a command once with a service's spec. Input and output go through the
 * ordinary container attach route.
 */
export function oneOffTasksApi({ swarm, control }: Pick<FeatureDeps, 'swarm' | 'control'>): FeatureApi {
  const call = managerCaller(swarm, () => {
    const message = `one-off tasks need ${versionNeeded('one-off-tasks')} on all managers: upgrade the leader`
    return new ShoalError('failed-precondition', 'managers-outdated', message)
  })
  const taskHandler =
    (method: typeof ONE_OFFS_RPC.start): Handler<OneOffJson> =>
    async ({ params: { id = '' }, signal }) =>
      json(toJson((await call(method, { id }, signal)).task))
  return {
    routes: [
      ruledRoute('POST', '/shoal/services/{id}/run', admin('task run'), async request => {
        const creation = fromJson(request.params.id ?? '', await request.json<OneOffRequestJson>(RUN_BODY))
        return json(toJson((await call(ONE_OFFS_RPC.create, creation, request.signal)).task), 201)
      }),
      ruledRoute('GET', '/shoal/one-offs', ADMIN, async ({ signal }) =>
        json((await control.list('task', { runtime: ['one-off'] }, signal)).map(toJson)),
      ),
      ruledRoute('POST', '/shoal/one-offs/{id}/start', admin('task start'), taskHandler(ONE_OFFS_RPC.start)),
      ruledRoute('POST', '/shoal/one-offs/{id}/renew', ADMIN, taskHandler(ONE_OFFS_RPC.renew)),
      ruledRoute('DELETE', '/shoal/one-offs/{id}', admin('task remove'), taskHandler(ONE_OFFS_RPC.remove)),
    ],
  }
}

function fromJson(service: string, body: OneOffRequestJson): CreateOneOffRequest {
  const [rows = 0, columns = 0] = body.ConsoleSize ?? []
  if ([rows, columns].some(size => size < 0 || size > CONSOLE_SIZE_MAX))
    throw new ShoalError('invalid-argument', 'bad-parameter', `ConsoleSize has numbers from 0 to ${CONSOLE_SIZE_MAX}`)
  if ((body.Slot ?? 0) < 0) throw new ShoalError('invalid-argument', 'bad-parameter', 'Slot cannot be negative')
  return make('CreateOneOffRequest', {
    ...{ service, rows, columns },
    args: body.Cmd ?? [],
    entrypoint: body.Entrypoint ?? [],
    env: body.Env ?? [],
    user: body.User ?? '',
    dir: body.WorkingDir ?? '',
    tty: body.Tty ?? false,
    openStdin: body.OpenStdin ?? false,
    init: body.Init ?? false,
    readOnlyVolumes: body.ReadOnlyVolumes ?? false,
    node: body.Node ?? '',
    ...(body.Slot !== undefined && { slot: body.Slot }),
    ...(body.Image && { image: body.Image }),
  })
}

function toJson(task: Task | undefined): OneOffJson {
  if (task === undefined) throw new ShoalError('internal', 'malformed-message', 'the answer has no task')
  const { image, command = [], args = [] } = task.spec?.container ?? {}
  const { container, err = '' } = task.status ?? {}
  const hasRun = !isTaskLive(task) && (stateOf(task) === 'complete' || exitIn(err) !== undefined)
  return {
    ID: task.id,
    Name: task.annotations?.name ?? '',
    Service: task.serviceAnnotations?.name ?? '',
    NodeID: task.nodeId,
    Image: image,
    Command: [...command.filter(word => word !== ''), ...args],
    CreatedAt: new Date(task.meta?.createdAtMs || (task.status?.timestampMs ?? 0)).toISOString(),
    State: stateOf(task),
    IsRemoving: task.desiredState === 'remove',
    Error: err,
    ContainerID: container?.containerId ?? '',
    ...(hasRun && { ExitCode: container?.exitCode ?? 0 }),
  }
}
