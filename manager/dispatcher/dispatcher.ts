import { refuseUnsupported } from '../../src/api/swarm/capability.ts'
import { heartbeatPeriodMsOf } from '../../src/api/swarm/defaults.ts'
import type {
  AssignmentsMessage,
  AssignmentsRequest,
  AwaitBalancersRequest,
  AwaitBalancersResponse,
  ConfirmNetworksRequest,
  ConfirmNetworksResponse,
  HeartbeatRequest,
  HeartbeatResponse,
  HostProbe,
  SessionMessage,
  SessionRequest,
  TaskUsage,
  UpdateTaskStatusRequest,
  UpdateTaskStatusResponse,
} from '../../src/api/generated/dispatcher.ts'
import type { NodeLoad } from '../../src/api/generated/load.ts'
import type { Node, TlsInfo } from '../../src/api/generated/objects.ts'
import { GOING_DOWN } from '../../src/api/swarm/status-messages.ts'
import { stateOf } from '../../src/api/swarm/task-state.ts'
import type { NodeReport } from '../../src/api/generated/troubles.ts'
import type { Clock, Timer } from '../../src/base/clock.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { createId } from '../../src/base/ids.ts'
import type { Logger } from '../../src/base/logger.ts'
import { afterRunning } from '../../src/base/async/patient-timer.ts'
import type { Random } from '../../src/base/random.ts'
import { addressOf, cancellationOf, type RpcContext } from '../../src/base/rpc.ts'
import { hasHttpIngress } from '../../src/api/swarm/http/ingress-settings.ts'
import type { AskSecretPlugin } from '../../src/base/secret-plugin.ts'
import { TaskGroup } from '../../src/base/async/task-group.ts'
import { followStore } from '../store/follow-store.ts'
import { isRestarting } from '../store/node-status.ts'
import type { ObjectStore, StoreChange, StoreCommit, StoreTx } from '../store/object-store.ts'
import { writeTaskStatuses } from './apply-task-statuses.ts'
import { HttpSecrets, streamAssignments } from './assignment-stream.ts'
import { BalancerWaits } from './balancer-waits.ts'
import { concernsNode, shareTask } from './changed-tasks.ts'
import { CloneGuard } from './clone-guard.ts'
import { IncrementalTables } from './incremental-tables.ts'
import { markDisconnected, markDown, markReconnected, markRestarting } from './mark-node-state.ts'
import { NetworkTableCache } from './network-table-cache.ts'
import { NetworkTablePacer } from './network-table-pacer.ts'
import { tasksWithOtherImages } from './next-images.ts'
import { nodeNotRegistered, RegistrationLimiter, registerNode } from './node-registration.ts'
import { NodeSession, RESTART_GRACE_MS } from './node-session.ts'
import { Overload } from './overload.ts'
import { PluginSecrets } from './plugin-secrets.ts'
import { RegistrationPacer } from './registration-pacer.ts'
import { RestartWatch } from './restart-watch.ts'
import { isSessionChanged, sessionMessage, type SessionMessageParts } from './session-message.ts'
import { StoreRounds } from './store-rounds.ts'
import { Surveys } from './surveys.ts'
import { UnknownNodes } from './unknown-nodes.ts'
import type {
  AnswerPortSurveyRequest,
  AnswerPortSurveyResponse,
  PortConflict,
  TakenPort,
} from '../../src/api/generated/ports.ts'
import type {
  AddressSurvey,
  AnswerAddressSurveyRequest,
  AnswerAddressSurveyResponse,
} from '../../src/api/generated/addresses.ts'
import { ADDRESS_REQUEST_TIMEOUT_MS } from '../../src/api/swarm/address-report.ts'

/** How long a survey waits for a node that is connected but silent. */
const SURVEY_MS = 3_000
/** A node is down after this many heartbeat periods without a heartbeat. */
export const GRACE_PERIODS = 3
/** A heartbeat is late when it follows the previous one by this many periods. */
const LATE_PERIODS = 1.5
/** A registration is late when it has been queued for this long. */
const LATE_REGISTRATION_MS = 2500
/** A heartbeat usually arrives within this many periods. */
const USUAL_PERIODS = 1.25
/** Random part of the heartbeat period, so that the heartbeats of many agents spread. */
const HEARTBEAT_JITTER_MS = 500
/**
 * Nodes of a large cluster that get their changed tasks in one round of the store. A busy scheduler places some 500
 * tasks in that time, so about ten share each message and its reports, which cost more than their tasks.
 */
const MESSAGES_PER_ROUND_MAX = 50
/** Tasks of complete sets in one round. Heartbeats and registrations are answered between the rounds. */
const TASKS_PER_ROUND_MAX = 5_000

export interface DispatcherComponents extends SessionMessageParts {
  readonly store: ObjectStore
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
  /** This manager's node id. */
  readonly managerId: string
  /** The address of this node's own agent, which calls over the Unix socket. */
  readonly localAddress: string
  /** Called when a node that was down registers again, in the same transaction, with the node as it was before. */
  readonly onReturn?: (tx: StoreTx, node: Node) => void
  /** Absent: no secret comes from a plugin. */
  readonly askSecretPlugin?: AskSecretPlugin
  /** Takes a heartbeat's load, and says whether more is wanted. */
  readonly load?: { exchange(nodeId: string, load: NodeLoad | undefined): boolean }
  /** Takes a heartbeat's report, and returns the services whose responses are wanted. */
  readonly reports?:
    | { exchange(nodeId: string, report: NodeReport | undefined, nowMs?: number): readonly string[] }
    | undefined
  /** Resource usage of tasks, for autoscaling. */
  readonly usages?: {
    /** Ids of the tasks that this node measures until its next heartbeat. */
    wanted(nodeId: string): readonly string[]
    record(usages: readonly TaskUsage[]): void
  }
}

/**
 * The leader's service for agents: registers nodes, streams assignments to them, stores the task statuses that they
 * report, and declares them down when their heartbeats stop. Lives for one leadership: start() once, dispose at its
 * end, which ends sessions with `disconnect`. Handlers expect the agent itself as `context.identity` (see
 * manager/authorization.ts).
 */
export class Dispatcher implements AsyncDisposable {
  readonly #deps: DispatcherComponents
  readonly #sessions = new Map<string, NodeSession>()
  readonly #limiter = new RegistrationLimiter()
  readonly #group: TaskGroup
  readonly #tables: NetworkTableCache
  readonly #tablePacer: NetworkTablePacer
  readonly #incrementalTables = new IncrementalTables()
  readonly #balancers: BalancerWaits
  readonly #secrets: PluginSecrets
  readonly #httpSecrets = new HttpSecrets()
  readonly #unknownNodes: UnknownNodes
  readonly #overload: Overload
  readonly #clones: CloneGuard
  readonly #registrations: RegistrationPacer
  readonly #messageRounds: StoreRounds
  readonly #completeRounds: StoreRounds
  readonly #restarts: RestartWatch
  readonly #portSurveys: Surveys<AnswerPortSurveyRequest>
  readonly #addressSurveys: Surveys<AnswerAddressSurveyRequest>
  #isStopping = false

  constructor(components: DispatcherComponents) {
    const { store, clock, logger } = components
    this.#deps = components
    this.#group = new TaskGroup(logger)
    this.#tables = new NetworkTableCache(store.view())
    this.#balancers = new BalancerWaits({
      clock,
      logger,
      view: () => store.view(),
      lagMs: () => this.#tablePacer.lagMs,
      tableOf: networkId => this.#tables.sharedTable(networkId),
    })
    this.#tablePacer = new NetworkTablePacer({
      clock,
      tables: this.#tables,
      sessions: () => this.#sessions.values(),
      hasApplied: (nodeId, networkId, revision) => this.#balancers.hasApplied(nodeId, networkId, revision),
      onSent: () => this.#balancers.tablesChanged(),
    })
    this.#secrets = new PluginSecrets({
      ...components,
      wake: nodeId => this.#sessions.get(nodeId)?.wake('assignments'),
    })
    this.#overload = new Overload(clock, () => this.#sessions.size)
    this.#restarts = new RestartWatch(clock)
    this.#portSurveys = new Surveys(clock)
    this.#addressSurveys = new Surveys(clock)
    this.#clones = new CloneGuard(components)
    this.#registrations = new RegistrationPacer(components)
    this.#messageRounds = new StoreRounds(components, MESSAGES_PER_ROUND_MAX)
    this.#completeRounds = new StoreRounds(components, TASKS_PER_ROUND_MAX)
    this.#unknownNodes = new UnknownNodes({
      store,
      clock,
      overload: this.#overload,
      hasSession: nodeId => this.#sessions.has(nodeId),
      declareDown: (nodeId, message) => this.#declareDown(nodeId, message),
    })
  }

  /** Watches the store, and moves all nodes to `unknown` until they register here. */
  async start(): Promise<void> {
    this.#group.run('dispatcher watch', signal => followStore(this.#deps, commit => this.#observe(commit), signal))
    await this.#unknownNodes.start()
    for (const node of this.#deps.store.view().list('node')) this.#restarts.observe(node)
  }

  /** Marks the nodes of this leader as `disconnected`, before the leadership is transferred. */
  async markDisconnected(): Promise<void> {
    await markDisconnected(this.#deps, this.#sessions.keys())
  }

  /** Marks them as `ready` again, after the transfer failed. */
  async markReconnected(): Promise<void> {
    await markReconnected(this.#deps, this.#sessions.keys())
  }

  /** Sends all agents the new list of managers. */
  managersChanged(): void {
    for (const session of this.#sessions.values()) session.wake('session')
  }

  /** Sends these nodes' agents a session message if theirs has changed. */
  refreshSessions(nodeIds: readonly string[]): void {
    for (const nodeId of nodeIds) this.#sessions.get(nodeId)?.wake('session')
  }

  async *session(request: SessionRequest, context: RpcContext): AsyncIterable<SessionMessage> {
    const session = await this.#register(request, context)
    const { changed, signal } = session.open('session', context.signal)
    let sent: SessionMessage | undefined
    for (;;) {
      const message = sessionMessage(this.#deps, this.#deps.store.view(), session)
      if (sent === undefined || isSessionChanged(sent, message)) yield (sent = message)
      if (message.disconnect) return
      for (const survey of session.surveys) {
        session.surveys.delete(survey)
        yield { ...message, ...survey }
      }
      await changed.ready(signal)
      changed.take()
    }
  }

  async heartbeat(request: HeartbeatRequest, context: RpcContext): Promise<HeartbeatResponse> {
    const periodMs = heartbeatPeriodMsOf(this.#deps.store.view().cluster())
    if (request.goingDown === true) {
      await this.#goDown(request.sessionId, context)
      return { periodMs }
    }
    const session = this.#sessionOf(request.sessionId, context)
    if (request.restarting === true) {
      session.isRestarting = true
      this.#expectBeat(session, periodMs)
      this.#group.run('store a restart', signal =>
        markRestarting(this.#deps.store, session.nodeId, request.answersProbes === true, signal),
      )
      return { periodMs }
    }
    session.periodMs = periodMs
    const nowMs = this.#deps.clock.monotonicMs()
    if (nowMs - (session.beatAtMs ?? nowMs) >= LATE_PERIODS * periodMs) this.#overload.noteDelayed(session.nodeId)
    session.beatAtMs = nowMs
    this.#balancers.confirm(session.nodeId, request.appliedNetworks)
    this.#tablePacer.confirmed(session.nodeId)
    const { tlsInfo } = request
    if (tlsInfo !== undefined) await this.#writeTrust(session.nodeId, tlsInfo, context.signal)
    const view = this.#deps.store.view()
    const own = (request.usages?.tasks ?? []).filter(
      ({ taskId }) => view.get('task', taskId)?.nodeId === session.nodeId,
    )
    if (own.length > 0) this.#deps.usages?.record(own)
    const measured = this.#deps.usages?.wanted(session.nodeId) ?? []
    const watched = this.#deps.reports?.exchange(session.nodeId, request.report, request.nowMs) ?? []
    for (const probe of request.probes?.hosts ?? []) this.#takeProbe(probe, periodMs)
    const probed = this.#restarts.wantedFrom(session.nodeId)
    const jitterMs = (2 * this.#deps.random.next() - 1) * Math.min(HEARTBEAT_JITTER_MS, periodMs / 10)
    return {
      periodMs: Math.max(1, Math.round(periodMs + jitterMs)),
      ...(measured.length > 0 && { measured: { ids: measured } }),
      ...(this.#deps.load?.exchange(session.nodeId, request.load) === true && { wantsLoad: true }),
      ...(probed.length > 0 && { probed: { ids: probed } }),
      ...(watched.length > 0 && { watched: { names: watched } }),
    }
  }

  /** Resolves when the statuses are durable. */
  async updateTaskStatus(request: UpdateTaskStatusRequest, context: RpcContext): Promise<UpdateTaskStatusResponse> {
    const { nodeId } = this.#sessionOf(request.sessionId, context)
    await writeTaskStatuses(this.#deps, nodeId, request.updates, cancellationOf(context))
    return {}
  }

  async confirmNetworks(request: ConfirmNetworksRequest, context: RpcContext): Promise<ConfirmNetworksResponse> {
    const { nodeId } = this.#sessionOf(request.sessionId, context)
    this.#balancers.confirm(nodeId, request.appliedNetworks, true)
    this.#tablePacer.confirmed(nodeId)
    return {}
  }

  /** Asks nodes which programs listen on these ports. A node that does not answer, or cannot tell, is left out. */
  async surveyPorts(
    portsByNode: ReadonlyMap<string, readonly TakenPort[]>,
  ): Promise<ReadonlyMap<string, readonly PortConflict[]>> {
    const answers = [...portsByNode].map(async ([nodeId, ports]) => {
      const answer = await this.#portSurveys.ask(
        this.#sessions.get(nodeId),
        id => ({ portSurvey: { id, ports } }),
        SURVEY_MS,
      )
      return answer?.found === undefined ? [] : [[nodeId, answer.found.conflicts] as const]
    })
    return new Map((await Promise.all(answers)).flat())
  }

  /** Has a node send requests along addresses. @returns undefined if it does not respond */
  async surveyAddresses(
    nodeId: string,
    survey: Omit<AddressSurvey, 'id'>,
  ): Promise<AnswerAddressSurveyRequest | undefined> {
    const timeoutMs = ADDRESS_REQUEST_TIMEOUT_MS + SURVEY_MS
    return this.#addressSurveys.ask(this.#sessions.get(nodeId), id => ({ addressSurvey: { ...survey, id } }), timeoutMs)
  }

  async answerAddressSurvey(
    request: AnswerAddressSurveyRequest,
    context: RpcContext,
  ): Promise<AnswerAddressSurveyResponse> {
    this.#addressSurveys.answer(this.#sessionOf(request.sessionId, context).nodeId, request)
    return {}
  }

  async answerPortSurvey(request: AnswerPortSurveyRequest, context: RpcContext): Promise<AnswerPortSurveyResponse> {
    this.#portSurveys.answer(this.#sessionOf(request.sessionId, context).nodeId, request)
    return {}
  }

  /** See BalancerWaits.until(). */
  async awaitBalancers(request: AwaitBalancersRequest, context: RpcContext): Promise<AwaitBalancersResponse> {
    this.#checkLeads()
    const task = this.#deps.store.view().get('task', request.taskId)
    if (task === undefined || task.nodeId !== callerOf(context)) return { silentNodeIds: [] }
    const signal = AbortSignal.any([context.signal, this.#group.signal])
    return { silentNodeIds: await this.#balancers.until(task, request.withdrawn, signal, request.assets) }
  }

  async *assignments(request: AssignmentsRequest, context: RpcContext): AsyncIterable<AssignmentsMessage> {
    const session = this.#sessionOf(request.sessionId, context)
    yield* streamAssignments(
      {
        clock: this.#deps.clock,
        view: () => this.#deps.store.view(),
        sessionCount: () => this.#sessions.size,
        rounds: this.#messageRounds,
        completeRounds: this.#completeRounds,
        tables: this.#tables,
        incrementalTables: this.#incrementalTables,
        secrets: this.#secrets,
        httpSecrets: this.#httpSecrets,
      },
      session,
      request,
      context.signal,
    )
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopping = true
    this.#unknownNodes[Symbol.dispose]()
    for (const session of this.#sessions.values()) session.disconnect(leadsNoMore())
    this.#sessions.clear()
    await Promise.all([this.#group[Symbol.asyncDispose](), this.#secrets[Symbol.asyncDispose]()])
    // After the group, whose watch of the store can start the pacer's timer.
    this.#tablePacer[Symbol.dispose]()
  }

  async #register(request: SessionRequest, context: RpcContext): Promise<NodeSession> {
    this.#checkLeads()
    const { store, clock, random } = this.#deps
    const nodeId = callerOf(context)
    refuseUnsupported(request, () => store.view().list('network'))
    if (this.#registrations.isNeeded) await this.#queue(nodeId, context.signal)
    const known = this.#sessions.get(nodeId)
    const isResumed = known !== undefined && known.id === request.sessionId
    const facts = { description: request.description, addr: addressOf(context, this.#deps.localAddress) }
    const periodMs = heartbeatPeriodMsOf(store.view().cluster())
    const applicant = { addr: facts.addr, hostname: request.description?.hostname ?? '' }
    const verdict = isResumed ? 'same' : this.#clones.judge(nodeId, applicant, known, periodMs)
    if (verdict === 'clone') await this.#clones.refuse(nodeId, applicant, context.signal)
    if (verdict === 'undecided')
      throw new ShoalError('unavailable', 'node-connected', 'this node is still connected from another address')
    if (!isResumed) this.#limiter.admit(nodeId, clock.monotonicMs())
    const session = isResumed ? known : new NodeSession(nodeId, createId(random))
    session.heardAtMs = clock.monotonicMs()
    // Before the write, which can wait long for a quorum: if the old session expired meanwhile, the node would be
    // declared down right after its registration.
    if (!isResumed) known?.end(new ShoalError('cancelled', 'stream-superseded', 'the node registered again'))
    session.beatAtMs = undefined
    this.#sessions.set(nodeId, session)
    this.#unknownNodes.forget(nodeId)
    this.#expectBeat(session, periodMs)
    await store.update(tx => {
      const node = tx.get('node', nodeId)
      // A machine that went down took its tasks along: there is nothing to resume.
      if (node?.status?.state === 'down' && node.status.message !== GOING_DOWN) this.#deps.onReturn?.(tx, node)
      registerNode(tx, nodeId, facts, this.#deps.clock.nowMs())
    }, context.signal)
    this.#checkLeads()
    if (this.#sessions.get(nodeId) === session) this.#expectBeat(session, periodMs)
    return session
  }

  /** A node that asks to register is alive, however often it is refused. */
  async #queue(nodeId: string, signal: AbortSignal): Promise<void> {
    const { store, clock } = this.#deps
    const known = this.#sessions.get(nodeId)
    // Twice the grace, because the agent may wait as long as the usual one before it asks again.
    if (known !== undefined) this.#expectBeat(known, 2 * heartbeatPeriodMsOf(store.view().cluster()))
    this.#unknownNodes.heard(nodeId)
    const late = clock.after(LATE_REGISTRATION_MS, () => this.#overload.noteDelayed(nodeId))
    await this.#registrations.wait(signal).finally(() => late.cancel())
    this.#checkLeads()
  }

  /** After an announced restart, the call comes from a process that has no session. */
  async #goDown(sessionId: string, context: RpcContext): Promise<void> {
    const nodeId = callerOf(context)
    const node = this.#deps.store.view().get('node', nodeId)
    const session = isRestarting(node) ? this.#sessions.get(nodeId) : this.#sessionOf(sessionId, context)
    if (session !== undefined) this.#endSession(session)
    this.#unknownNodes.forget(nodeId)
    await this.#markDown(nodeId, GOING_DOWN, context.signal)
  }

  #takeProbe(probe: HostProbe, periodMs: number): void {
    const session = this.#sessions.get(probe.nodeId)
    // The next daemon may have a session before its registration is stored.
    if (session?.isRestarting === false || !this.#restarts.record(probe, periodMs)) return
    if (session !== undefined) this.#endSession(session)
    this.#restarts.forget(probe.nodeId)
    this.#unknownNodes.forget(probe.nodeId)
    this.#declareDown(probe.nodeId, 'its host answers no probes')
  }

  #checkLeads(): void {
    if (this.#isStopping) throw leadsNoMore()
  }

  /** Any call of a session counts as a heartbeat: a busy node sends reports long before its timers fire. */
  #sessionOf(sessionId: string, context: RpcContext): NodeSession {
    const session = this.#sessions.get(callerOf(context))
    if (session === undefined) throw nodeNotRegistered(callerOf(context))
    if (session.id !== sessionId)
      throw new ShoalError(
        'invalid-argument',
        'session-invalid',
        'session invalid: the node has registered again since',
      )
    session.heardAtMs = this.#deps.clock.monotonicMs()
    this.#expectBeat(session, heartbeatPeriodMsOf(this.#deps.store.view().cluster()))
    return session
  }

  #expectBeat(session: NodeSession, periodMs: number): void {
    const expire = (): void => {
      this.#endSession(session)
      this.#declareDown(session.nodeId, 'heartbeat failure')
    }
    const graceMs = Math.max(
      GRACE_PERIODS * Math.max(periodMs, session.periodMs),
      session.isRestarting ? RESTART_GRACE_MS : 0,
    )
    // Nodes are not to blame for the time in which this process stood still.
    const start = (onEnd: () => void): Timer => afterRunning(this.#deps.clock, graceMs, onEnd, USUAL_PERIODS * periodMs)
    session.expectBy(this.#overload.deadline(start, expire))
  }

  #endSession(session: NodeSession): void {
    if (this.#sessions.get(session.nodeId) === session) this.#sessions.delete(session.nodeId)
    session.end(nodeNotRegistered(session.nodeId))
  }

  #declareDown(nodeId: string, message: string): void {
    this.#group.run('declare a node down', async signal => this.#markDown(nodeId, message, signal))
  }

  async #markDown(nodeId: string, message: string, signal: AbortSignal): Promise<void> {
    await markDown({ ...this.#deps, hasSession: id => this.#sessions.has(id) }, nodeId, message, signal)
  }

  async #writeTrust(nodeId: string, tlsInfo: TlsInfo, signal: AbortSignal): Promise<void> {
    await this.#deps.store.update(tx => {
      const node = tx.get('node', nodeId)
      if (node?.description !== undefined) tx.update('node', { ...node, description: { ...node.description, tlsInfo } })
    }, signal)
  }

  #observe(commit: StoreCommit): void {
    this.#tablePacer.add(this.#tables.observe(commit))
    if (commit.changes !== 'all') for (const change of commit.changes) this.#observeChange(change)
    else {
      for (const node of this.#deps.store.view().list('node')) this.#restarts.observe(node)
      for (const session of this.#sessions.values()) {
        session.wake('session')
        session.wake('assignments')
      }
    }
  }

  #observeChange(change: StoreChange): void {
    if (change.kind === 'task') this.#secrets.observe(change.object, change.action === 'remove')
    if (change.kind === 'task' && (change.action === 'remove' || concernsNode(change.object, change.old))) {
      this.#sessions.get(change.object.nodeId)?.wake('assignments', change.object.id)
    } else if (change.kind === 'task' && stateOf(change.object) === 'running') {
      const session = this.#sessions.get(change.object.nodeId)
      if (session !== undefined) shareTask(session.sent, change.object)
    } else if (change.kind === 'node') {
      const session = this.#sessions.get(change.object.id)
      if (change.action === 'remove' || change.object.status?.state === 'down') this.#balancers.forget(change.object.id)
      this.#restarts.observe(change.object)
      if (change.action === 'remove') {
        this.#restarts.forget(change.object.id)
        this.#sessions.delete(change.object.id)
        session?.end(nodeNotRegistered(change.object.id))
      }
      session?.wake('session')
      session?.wake('assignments')
    } else if (change.kind === 'service') {
      const view = this.#deps.store.view()
      for (const { id, nodeId } of tasksWithOtherImages(view, change.object, change.old))
        this.#sessions.get(nodeId)?.wake('assignments', id)
    } else if (change.kind === 'network' && change.action === 'remove') {
      this.#balancers.forgetNetwork(change.object.id)
    } else if (change.kind === 'secret' && hasHttpIngress(this.#deps.store.view().cluster())) {
      // It may be a certificate, which all nodes serve.
      for (const session of this.#sessions.values()) session.wake('assignments')
    } else if (change.kind === 'cluster') {
      for (const session of this.#sessions.values()) session.wake('session')
    }
  }
}

function callerOf(context: RpcContext): string {
  if (context.identity === undefined)
    throw new ShoalError('unauthenticated', 'no-certificate', 'this call needs a certificate of the cluster')
  return context.identity.nodeId
}

function leadsNoMore(): ShoalError {
  return new ShoalError('unavailable', 'not-leader', 'this manager no longer leads; find another one')
}
