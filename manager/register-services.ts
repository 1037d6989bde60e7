import { LIST_UNREAD } from '../src/api/codec/decode-objects.ts'
import { PUBLISH_LOGS_UNREAD, SUBSCRIBE_LOGS_UNREAD } from '../src/api/codec/log-batch.ts'
import { repeatedHandler } from '../src/api/calls/repeated-call.ts'
import {
  CA_RPC,
  CONTROL_RPC,
  DISPATCHER_RPC,
  LOAD_RPC,
  LOG_BROKER_RPC,
  MANAGER_ADMIN_RPC,
  PORTS_RPC,
  RECOVERY_RPC,
  RELAY_NODE_RPC,
  RELAY_RPC,
  RESOURCE_ALLOCATOR_RPC,
  STACKS_RPC,
} from '../src/api/generated/methods.ts'
import type {
  ContactAnswer,
  ManagerStatusResponse,
  RowsMessage,
  UseNodeKeysRequest,
} from '../src/api/generated/control.ts'
import type { SummonRequest, SummonResponse } from '../src/api/generated/relay.ts'
import { createTurnQueue } from '../src/base/async/event-loop-turns.ts'
import { cancellationOf, unaryHandler, type RpcContext, type RpcHandler, type RpcServer } from '../src/base/rpc.ts'
import type { CertificateService } from './certificate-service.ts'
import type { ControlService } from './control/control-service.ts'
import { countObjects } from './count-objects.ts'
import { streamHandler } from './feature/rpc.ts'
import type { LeaderGate } from './leader-gate.ts'
import type { LeaderWork } from './leader-work.ts'
import { logEndOf, surveyLogs, type LogSurvey } from './log-survey.ts'
import { noLeader, notLeader } from './raft/not-leader.ts'
import type { NetworkAttacher } from './network-attacher.ts'
import type { TaskAccessRelay } from './task-access/task-access-relay.ts'
import { saveState } from './save-state.ts'
import { explainPlacement } from './scheduler/explain-placement.ts'
import type { StackService } from './stack/stack-service.ts'
import { staleMsOf } from './stale-answer.ts'
import { checkPorts, listJoinPorts } from './port-check.ts'

type Server = Pick<RpcServer, 'handle'>
type Turn = ReturnType<typeof createTurnQueue>

/** Dependencies of the handlers. */
export interface ManagerServices {
  readonly control: ControlService
  readonly stacks: StackService
  readonly certificates: CertificateService
  readonly attacher: NetworkAttacher
  readonly gate: LeaderGate
  readonly relays: TaskAccessRelay
  readonly status: () => ManagerStatusResponse
  readonly survey: LogSurvey
  /** The present state, as records of a snapshot. */
  readonly snapshot: () => AsyncIterable<Uint8Array>
  readonly stop: () => void
  /** The present unlock key, then each later one; '' without autolock. */
  readonly unlockKeys: (signal: AbortSignal) => AsyncIterable<string>
  /** The dashboard's rows, then their changes. */
  readonly rows: (context: RpcContext) => AsyncIterable<RowsMessage>
  readonly useNodeKeys: (request: UseNodeKeysRequest) => void
  /** Runs its argument in the next turn of the event loop; by default at once. */
  readonly later?: ((work: () => void) => void) | undefined
  readonly meet: (addresses: readonly string[], signal: AbortSignal) => Promise<readonly ContactAnswer[]>
}

/**
 * Registers the services of a manager, except those of Raft and of features.
 * @param server guarded (see LeaderProxy): handlers get only authorized callers, and run on the leader if they need it
 */
export function registerServices(server: Server, services: ManagerServices): void {
  const turn = createTurnQueue(services.later ?? (work => work()))
  registerControl(server, services, turn)
  registerStacks(server, services, turn)
  registerPorts(server, services)
  registerCa(server, services)
  registerDispatcher(server, services)
  registerLogsAndLoad(server, services)
  registerRelays(server, services)
  registerRecovery(server, services)
  registerAdmin(server, services)
}

/** @param turn awaited before a long answer, so that each takes a turn of the event loop */
function registerControl(server: Server, services: ManagerServices, turn: Turn): void {
  const { control, gate } = services
  server.handle(
    CONTROL_RPC.get,
    unaryHandler(async (request, context) => ({ ...control.get(request), staleMs: staleMsOf(context) })),
  )
  // The handler encodes the list itself, so that a follower forwards the leader's bytes without decoding them.
  server.handle(
    LIST_UNREAD,
    unaryHandler(async (request, context) => {
      await turn()
      return CONTROL_RPC.list.encodeResponse({ ...control.list(request), staleMs: staleMsOf(context) })
    }),
  )
  server.handle(
    CONTROL_RPC.create,
    unaryHandler((request, context) => control.create(request, cancellationOf(context))),
  )
  server.handle(
    CONTROL_RPC.update,
    unaryHandler((request, context) => control.update(request, cancellationOf(context))),
  )
  server.handle(
    CONTROL_RPC.remove,
    unaryHandler((request, context) => control.remove(request, cancellationOf(context))),
  )
  server.handle(
    CONTROL_RPC.listServiceStatuses,
    unaryHandler(async (request, context) => ({
      ...control.listServiceStatuses(request),
      staleMs: staleMsOf(context),
    })),
  )
  server.handle(
    CONTROL_RPC.explainPlacement,
    unaryHandler(async ({ ref }, context) => {
      await turn()
      const { object } = control.get({ kind: 'task', ref })
      return {
        ...explainPlacement(services.survey.view(), object?.task, inventoriesOf(gate)),
        staleMs: staleMsOf(context),
      }
    }),
  )
  server.handle(
    CONTROL_RPC.forecastNodes,
    unaryHandler(async request => {
      await turn()
      return services.stacks.forecastNodes(request, inventoriesOf(gate))
    }),
  )
  server.handle(
    CONTROL_RPC.watch,
    streamHandler((request, { signal }) => control.watch(request, signal)),
  )
}

function registerStacks(server: Server, services: ManagerServices, turn: Turn): void {
  server.handle(
    STACKS_RPC.plan,
    unaryHandler(async request => {
      await turn()
      const plan = services.stacks.plan(request, inventoriesOf(services.gate))
      const specs = plan.changes.flatMap(({ after }) => after?.service ?? [])
      const { dispatcher } = workOf(services.gate)
      return { ...plan, ports: await checkPorts(services.survey.view(), { services: specs, nodeId: '' }, dispatcher) }
    }),
  )
  server.handle(
    STACKS_RPC.deploy,
    unaryHandler((request, context) => services.stacks.deploy(request, cancellationOf(context))),
  )
  server.handle(
    STACKS_RPC.reportRollout,
    unaryHandler(request => services.stacks.reportRollout(request)),
  )
  server.handle(
    STACKS_RPC.observeAddresses,
    unaryHandler(request => workOf(services.gate).addressObserver.report(request)),
  )
  server.handle(
    STACKS_RPC.remove,
    unaryHandler((request, context) => services.stacks.remove(request, cancellationOf(context))),
  )
}

function registerPorts(server: Server, { survey, gate }: ManagerServices): void {
  server.handle(
    PORTS_RPC.check,
    unaryHandler(request => checkPorts(survey.view(), request, workOf(gate).dispatcher)),
  )
  server.handle(
    PORTS_RPC.listForJoin,
    unaryHandler(async ({ token }) => listJoinPorts(survey.view(), token)),
  )
}

function registerCa(server: Server, { certificates }: ManagerServices): void {
  server.handle(
    CA_RPC.getRootCa,
    unaryHandler(async () => certificates.getRootCa()),
  )
  server.handle(
    CA_RPC.issueCertificate,
    unaryHandler((request, context) => certificates.issue(request, context)),
  )
  server.handle(
    CA_RPC.withdraw,
    unaryHandler((_, context) => certificates.withdraw(context)),
  )
}

function registerDispatcher(server: Server, { gate, attacher }: ManagerServices): void {
  server.handle(
    DISPATCHER_RPC.session,
    streamHandler((request, context) => workOf(gate).dispatcher.session(request, context)),
  )
  server.handle(
    DISPATCHER_RPC.assignments,
    streamHandler((request, context) => workOf(gate).dispatcher.assignments(request, context)),
  )
  server.handle(
    DISPATCHER_RPC.heartbeat,
    unaryHandler((request, context) => workOf(gate).dispatcher.heartbeat(request, context)),
  )
  server.handle(
    DISPATCHER_RPC.updateTaskStatus,
    unaryHandler((request, context) => workOf(gate).dispatcher.updateTaskStatus(request, context)),
  )
  server.handle(
    DISPATCHER_RPC.confirmNetworks,
    unaryHandler((request, context) => workOf(gate).dispatcher.confirmNetworks(request, context)),
  )
  server.handle(
    DISPATCHER_RPC.heartbeats,
    repeatedHandler((request, context) => workOf(gate).dispatcher.heartbeat(request, context)),
  )
  server.handle(
    DISPATCHER_RPC.taskStatuses,
    repeatedHandler((request, context) => workOf(gate).dispatcher.updateTaskStatus(request, context)),
  )
  server.handle(
    DISPATCHER_RPC.networkConfirmations,
    repeatedHandler((request, context) => workOf(gate).dispatcher.confirmNetworks(request, context)),
  )
  server.handle(
    DISPATCHER_RPC.answerPortSurvey,
    unaryHandler((request, context) => workOf(gate).dispatcher.answerPortSurvey(request, context)),
  )
  server.handle(
    DISPATCHER_RPC.answerAddressSurvey,
    unaryHandler((request, context) => workOf(gate).dispatcher.answerAddressSurvey(request, context)),
  )
  server.handle(
    DISPATCHER_RPC.awaitBalancers,
    unaryHandler((request, context) => workOf(gate).dispatcher.awaitBalancers(request, context)),
  )

  server.handle(
    RESOURCE_ALLOCATOR_RPC.findNetwork,
    unaryHandler(async (request, context) => attacher.find(request, context)),
  )
  server.handle(
    RESOURCE_ALLOCATOR_RPC.attachNetwork,
    unaryHandler((request, context) => attacher.attach(request, context)),
  )
}

function registerLogsAndLoad(server: Server, { gate }: ManagerServices): void {
  server.handle(
    SUBSCRIBE_LOGS_UNREAD,
    streamHandler((request, context) => workOf(gate).logBroker.subscribe(request, context)),
  )
  server.handle(
    LOG_BROKER_RPC.listenSubscriptions,
    streamHandler((_, context) => workOf(gate).logBroker.listen(context)),
  )
  server.handle(PUBLISH_LOGS_UNREAD, async function* (requests, context) {
    yield await workOf(gate).logBroker.publish(requests, context)
  })

  server.handle(
    LOAD_RPC.read,
    unaryHandler(async request => workOf(gate).loadCache.read(request)),
  )
}

function registerRelays(server: Server, { gate, relays }: ManagerServices): void {
  server.handle(RELAY_RPC.summon, summonHandler(gate))
  server.handle(RELAY_RPC.ask, (requests, context) => relays.ask(requests, context))
  server.handle(RELAY_NODE_RPC.answer, (requests, context) => relays.answer(requests, context))
  server.handle(
    RELAY_NODE_RPC.listenSummons,
    streamHandler((_, context) => workOf(gate).taskAccessBroker.listen(context)),
  )
}

function registerRecovery(server: Server, services: ManagerServices): void {
  server.handle(
    RECOVERY_RPC.logEnd,
    unaryHandler(async () => logEndOf(services.survey)),
  )
  server.handle(
    RECOVERY_RPC.survey,
    unaryHandler((_, { signal }) => surveyLogs(services.survey, signal)),
  )
  server.handle(RECOVERY_RPC.saveState, () => saveState(services.snapshot()))
}

function registerAdmin(server: Server, services: ManagerServices): void {
  server.handle(
    MANAGER_ADMIN_RPC.status,
    unaryHandler(async () => services.status()),
  )
  server.handle(
    MANAGER_ADMIN_RPC.countObjects,
    unaryHandler(async () => ({ counts: countObjects(services.survey.view()) })),
  )
  server.handle(
    MANAGER_ADMIN_RPC.followRows,
    streamHandler((_, context) => services.rows(context)),
  )
  server.handle(MANAGER_ADMIN_RPC.watchUnlockKey, async function* (_requests, { signal }) {
    for await (const unlockKey of services.unlockKeys(signal)) yield { unlockKey }
  })
  server.handle(
    MANAGER_ADMIN_RPC.useNodeKeys,
    unaryHandler(async request => {
      services.useNodeKeys(request)
      return {}
    }),
  )
  server.handle(
    MANAGER_ADMIN_RPC.meetManagers,
    unaryHandler(async ({ addrs }, { signal }) => ({ answers: await services.meet(addrs, signal) })),
  )
  server.handle(
    MANAGER_ADMIN_RPC.stop,
    unaryHandler(async () => {
      services.stop()
      return {}
    }),
  )
}

/** Runs on the leader, and also serves this manager itself. */
export function summonHandler(gate: LeaderGate): RpcHandler<SummonRequest, SummonResponse> {
  return unaryHandler(async (request, context) => workOf(gate).taskAccessBroker.summon(request, context))
}

function inventoriesOf({ current }: LeaderGate): LeaderWork['inventories'] | undefined {
  return current?.kind === 'self' ? current.work.inventories : undefined
}

/** For handlers whose policy names the leader. */
export function workOf(gate: LeaderGate): LeaderWork {
  const leader = gate.current
  if (leader?.kind === 'self') return leader.work
  // The leadership was lost after LeaderProxy had checked it.
  throw leader === undefined ? noLeader() : notLeader(leader.address)
}
