import { dashboardClient } from '../../api/dashboard/access.ts'
import type { StackFile, StackFileRequest } from '../../api/dashboard/actions.ts'
import type {
  RolloutAnswer,
  RolloutReport,
  StackDeployRequest,
  StackRequest,
  StackRollbackRequest,
  StackSummary,
} from '../../api/engine/stack-json.ts'
import type { FailurePolicy, Service, Stack } from '../../api/generated/objects.ts'
import { STACK_LABEL, stackOf } from '../../api/swarm/stack.ts'
import { ShoalError } from '../../base/errors.ts'
import { control } from '../convert/rpc-error.ts'
import { revisionDiff } from '../convert/stack-diff.ts'
import {
  deployedToJson,
  planToJson,
  revisionToJson,
  stackChangeToJson,
  stackContentFromJson,
  stackRevisionsToJson,
  stackUpdatedAt,
} from '../convert/stack.ts'
import { NETWORK_CREATE, VOLUME_CREATE } from '../json/resource-shapes.ts'
import { list, object, STRING_MAP, STRINGS } from '../json/shape.ts'
import { CONFIG_SPEC, SECRET_SPEC, SERVICE_SPEC } from '../json/swarm-shapes.ts'
import type { ApiRequest } from '../server/api-request.ts'
import { API_VERSION_MAX, type ApiVersion } from '../server/api-version.ts'
import { json } from '../server/reply.ts'
import { route, type Route } from '../server/route.ts'
import type { ControlBackend, StackCall } from './control-backend.ts'
import { checkServiceNetworks, type NetworkSources } from './find-network.ts'
import type { NetworksBackend } from './networks.ts'
import { personOf } from './rotation.ts'

export type StacksBackend = Pick<
  ControlBackend,
  'get' | 'list' | 'serviceStatuses' | 'planStack' | 'deployStack' | 'reportRollout' | 'removeStack'
>

export interface LoadedStackFile {
  readonly request: StackRequest
  readonly warnings: readonly string[]
}

/** Converts between stacks and the text of Compose files. Created in src/daemon. */
export interface StackFilesBackend {
  /** Exports the running stack as a Compose file. @throws ShoalError `no-such-stack` (not-found) */
  write(name: string, signal: AbortSignal): Promise<string>
  /** Converts the text of a Compose file to a deploy request. @throws ShoalError `bad-stack-file` (invalid-argument) */
  read(name: string, text: string, signal: AbortSignal): Promise<LoadedStackFile>
}

/** Size limit of a deploy request. It has room for many secrets and configs, which base64 makes a third larger. */
const BODY_BYTES_MAX = 48 * 2 ** 20

/** Shoal extension: stacks as objects. @param networks this host's local networks */
export function stackRoutes(backend: StacksBackend, networks: Pick<NetworksBackend, 'inspect'>): readonly Route[] {
  const networkSources = { host: (ref: string) => networks.inspect(ref), swarm: backend }
  return [
    route('GET', '/shoal/stacks', async ({ signal }) => {
      // control() gives errors Docker's "rpc error: …" prefix.
      const [services, stacks] = await Promise.all([
        control(backend.list('service', { label: [STACK_LABEL] }, signal)),
        control(backend.list('stack', {}, signal)),
      ])
      const names = new Set([
        ...services.flatMap(({ spec }) => stackOf(spec?.annotations) ?? []),
        ...stacks.map(({ id }) => id),
      ])
      return json(await summaries(backend, [...names].sort(), services, stacks, signal))
    }),
    route('GET', '/shoal/stacks/{name}', async request => {
      const { params, signal } = request
      const { name = '' } = params
      const services = await control(backend.list('service', { label: [`${STACK_LABEL}=${name}`] }, signal))
      const stack = await storedStack(backend, name, signal)
      if (services.length === 0 && stack === undefined) throw noSuchStack(name)
      const stacks = stack === undefined ? [] : [stack]
      const [summary] = await summaries(backend, [name], services, stacks, signal)
      return json({ ...(summary as StackSummary), Revisions: stack === undefined ? [] : stackRevisionsToJson(stack) })
    }),
    route('GET', '/shoal/stacks/{name}/revisions', async ({ params, signal }) => {
      const { name = '' } = params
      const stack = await storedStack(backend, name, signal)
      if (stack === undefined) throw noSuchStack(name)
      return json(stack.revisions.toReversed().map(revisionToJson))
    }),
    route('GET', '/shoal/stacks/{name}/diff', async ({ params, query, signal }) => {
      const { name = '' } = params
      const stack = await storedStack(backend, name, signal)
      if (stack === undefined) throw noSuchStack(name)
      return json(revisionDiff(stack, query.integer('from') ?? 0, query.integer('to') ?? 0))
    }),
    route('POST', '/shoal/stacks/{name}/plan', async request =>
      json(
        planToJson(
          request.params.name ?? '',
          await control(backend.planStack(await deployCall(request, networkSources))),
        ),
      ),
    ),
    route('POST', '/shoal/stacks/{name}/deploy', async request =>
      json(
        deployedToJson(
          request.params.name ?? '',
          await control(backend.deployStack(await deployCall(request, networkSources))),
        ),
      ),
    ),
    route('POST', '/shoal/stacks/{name}/rollback', async request => {
      const call = await rollbackCall(request)
      const isPlan = request.query.flag('plan')
      if (isPlan) return json(planToJson(call.name, await control(backend.planStack(call))))
      return json(deployedToJson(call.name, await control(backend.deployStack(call))))
    }),
    route('POST', '/shoal/stacks/{name}/rollout', async request => {
      const { Revision: revision = 0, State: state } = await request.json<Partial<RolloutReport>>(STACK_ROLLOUT)
      if (revision < 1 || (state !== 'watching' && state !== 'succeeded' && state !== 'left'))
        throw new ShoalError(
          'invalid-argument',
          'bad-parameter',
          'give a Revision, and a State: watching, succeeded or left',
        )
      const report = { name: request.params.name ?? '', revision, state }
      const { replacedBy } = await control(backend.reportRollout(report, request.signal))
      return json({ ReplacedBy: replacedBy } satisfies RolloutAnswer)
    }),
    route('DELETE', '/shoal/stacks/{name}', async ({ params, signal }) => {
      const { name = '' } = params
      const removed = await control(backend.removeStack(name, signal))
      return json({ Name: name, Changes: removed.map(stackChangeToJson) })
    }),
  ]
}

/** Shoal extension: a stack as the text of a Compose file. */
export function stackFileRoutes(
  files: StackFilesBackend,
  backend: StacksBackend,
  networks: Pick<NetworksBackend, 'inspect'>,
): readonly Route[] {
  const networkSources = { host: (ref: string) => networks.inspect(ref), swarm: backend }
  return [
    route('GET', '/shoal/stacks/{name}/file', async ({ params, signal }) =>
      json({ File: await files.write(params.name ?? '', signal) } satisfies StackFile),
    ),
    route('POST', '/shoal/stacks/{name}/file', async request => {
      const { File = '', ...options } = await request.json<Partial<StackFileRequest>>(STACK_FILE)
      const loaded = await files.read(request.params.name ?? '', File, request.signal)
      const call = await callOf({ ...loaded.request, ...options }, API_VERSION_MAX, request, networkSources)
      const answer = request.query.flag('plan')
        ? planToJson(call.name, await control(backend.planStack(call)))
        : deployedToJson(call.name, await control(backend.deployStack(call)))
      return json({ ...answer, Warnings: loaded.warnings })
    }),
  ]
}

async function deployCall(request: ApiRequest, networkSources: NetworkSources): Promise<StackCall> {
  const body = await request.json<StackDeployRequest>(STACK_DEPLOY, BODY_BYTES_MAX)
  return callOf(body, request.version, request, networkSources)
}

async function callOf(
  body: StackDeployRequest,
  version: ApiVersion,
  request: ApiRequest,
  networkSources: NetworkSources,
): Promise<StackCall> {
  const content = stackContentFromJson(body, version)
  const own = new Set(content.networks.map(({ annotations }) => annotations?.name ?? ''))
  await checkServiceNetworks(content.services, networkSources, { own, signal: request.signal })
  return {
    name: request.params.name ?? '',
    content,
    revision: 0,
    prune: body.Prune === true,
    planId: body.PlanID ?? '',
    ...(body.OnFailure && { onFailure: failurePolicyOf(body.OnFailure) }),
    ...(body.Watched === true && { watched: true }),
    ...(body.CheckAddresses === true && { checksAddresses: true }),
    client: clientOf(request),
  }
}

function failurePolicyOf(word: string): FailurePolicy {
  if (word === 'rollback' || word === 'rollback-or-remove')
    return { removesNewStack: word !== 'rollback', deployerStacks: [] }
  throw new ShoalError('invalid-argument', 'bad-parameter', 'OnFailure must be rollback or rollback-or-remove')
}

async function rollbackCall(request: ApiRequest): Promise<StackCall> {
  const body = await request.optionalJson<StackRollbackRequest>(STACK_ROLLBACK)
  const { Revision = 0, PlanID = '', AfterFailure = false, KeepSecrets = false } = body ?? {}
  const name = request.params.name ?? ''
  const call = { name, revision: Revision, prune: true, planId: PlanID, client: clientOf(request) }
  return {
    ...call,
    person: personOf(request),
    ...(AfterFailure && { afterFailure: true }),
    ...(KeepSecrets && { keepsSecrets: true }),
  }
}

/** A browser's User-Agent tells nothing, so a revision from the dashboard names the signed-in person instead. */
function clientOf(request: ApiRequest): string {
  const { caller } = request
  const client = caller?.via.endsWith('dashboard') ? dashboardClient(caller.name()) : request.header('user-agent')
  return (client ?? '').slice(0, 200)
}

async function summaries(
  backend: StacksBackend,
  names: readonly string[],
  services: readonly Service[],
  stacks: readonly Stack[],
  signal: AbortSignal,
): Promise<readonly StackSummary[]> {
  const ids = services.map(({ id }) => id)
  const statuses = ids.length === 0 ? [] : await control(backend.serviceStatuses(ids, signal))
  const statusOf = new Map(statuses.map(status => [status.serviceId, status]))
  const sum = (counts: readonly (number | undefined)[]): number => counts.reduce<number>((a, b) => a + (b ?? 0), 0)
  return names.map(name => {
    const own = services.filter(({ spec }) => stackOf(spec?.annotations) === name)
    const stack = stacks.find(({ id }) => id === name)
    return {
      Name: name,
      Services: own.length,
      Revision: stack?.revisions.at(-1)?.number ?? 0,
      ...stackUpdatedAt(stack),
      RunningTasks: sum(own.map(({ id }) => statusOf.get(id)?.runningTasks)),
      DesiredTasks: sum(own.map(({ id }) => statusOf.get(id)?.desiredTasks)),
    }
  })
}

/** Undefined before the managers have stored its first revision. */
async function storedStack(backend: StacksBackend, name: string, signal: AbortSignal): Promise<Stack | undefined> {
  return (await control(backend.list('stack', { name: [name] }, signal))).find(({ id }) => id === name)
}

function noSuchStack(name: string): ShoalError {
  return new ShoalError('not-found', 'no-such-stack', `nothing found in stack: ${name}`)
}

/** Body of POST /shoal/stacks/{name}/plan and /deploy. */
const STACK_DEPLOY = object({
  Networks: list(NETWORK_CREATE),
  Secrets: list(SECRET_SPEC),
  Configs: list(CONFIG_SPEC),
  Volumes: list(VOLUME_CREATE),
  Services: list(SERVICE_SPEC),
  File: 'string',
  Commit: object({ ID: 'string', Subject: 'string', Inputs: object({ Files: STRINGS, Digests: STRINGS }) }),
  Origin: object({
    Repository: 'string',
    Folder: 'string',
    Commit: 'string',
    Subject: 'string',
    Modified: 'boolean',
    Person: 'string',
    Variables: STRINGS,
  }),
  Prune: 'boolean',
  SkippedServices: list('string'),
  RegistryAuth: STRING_MAP,
  PlanID: 'string',
  Watched: 'boolean',
  CheckAddresses: 'boolean',
  OnFailure: 'string',
})

const STACK_ROLLOUT = object({ Revision: 'integer', State: 'string' })

const STACK_FILE = object({ File: 'string', Prune: 'boolean', PlanID: 'string', OnFailure: 'string' })

const STACK_ROLLBACK = object({
  Revision: 'integer',
  PlanID: 'string',
  AfterFailure: 'boolean',
  KeepSecrets: 'boolean',
})
