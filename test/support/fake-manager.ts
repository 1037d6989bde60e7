import { DISPATCHER_RPC, LOG_BROKER_RPC } from '../../src/api/generated/methods.ts'
import { make } from '../../src/api/codec/codec.ts'
import type {
  AssignmentsMessage,
  HeartbeatRequest,
  SessionMessage,
  SessionRequest,
} from '../../src/api/generated/dispatcher.ts'
import type { PublishLogsMessage, SubscriptionMessage } from '../../src/api/generated/logs.ts'
import type { TaskStatus } from '../../src/api/generated/objects.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { Pipe } from '../../src/base/async/pipe.ts'
import { unaryHandler, type RpcServer } from '../../src/base/rpc.ts'

/** A manager as an agent sees it, played by a test: what to say is pushed, what was heard is kept. */
export class FakeManager {
  readonly registrations: SessionRequest[] = []
  readonly beats: HeartbeatRequest[] = []
  /** Every report, in order. */
  readonly reports: { readonly taskId: string; readonly status: TaskStatus }[] = []
  readonly published: PublishLogsMessage[] = []
  session = new Pipe<SessionMessage>(100)
  assignments = new Pipe<AssignmentsMessage>(100)
  subscriptions = new Pipe<SubscriptionMessage>(100)
  assignmentStreams = 0
  failReports = false
  wantsLoad = false
  #sessions = 0

  /** The first message of each session; more may follow through `session`. */
  greeting: () => Partial<SessionMessage> = () => ({})

  serve(server: RpcServer): void {
    server.handle(DISPATCHER_RPC.session, requests => this.#session(requests))
    server.handle(
      DISPATCHER_RPC.heartbeat,
      unaryHandler(async request => {
        this.beats.push(request)
        return { periodMs: 5_000, ...(this.wantsLoad && { wantsLoad: true }) }
      }),
    )
    server.handle(DISPATCHER_RPC.assignments, () => {
      this.assignmentStreams++
      return (this.assignments = new Pipe(100))
    })
    server.handle(
      DISPATCHER_RPC.updateTaskStatus,
      unaryHandler(async ({ updates }) => {
        if (this.failReports) throw new ShoalError('unavailable', 'no-leader', 'no leader')
        for (const { taskId, status } of updates) if (status !== undefined) this.reports.push({ taskId, status })
        return {}
      }),
    )
    server.handle(LOG_BROKER_RPC.listenSubscriptions, () => (this.subscriptions = new Pipe(100)))
    server.handle(LOG_BROKER_RPC.publishLogs, messages => this.#publishLogs(messages))
  }

  async *#session(requests: AsyncIterable<SessionRequest>): AsyncIterable<SessionMessage> {
    for await (const request of requests) this.registrations.push(request)
    this.session = new Pipe(100)
    yield make('SessionMessage', { sessionId: `s${++this.#sessions}`, ...this.greeting() })
    yield* this.session
  }

  async *#publishLogs(messages: AsyncIterable<PublishLogsMessage>): AsyncIterable<object> {
    for await (const message of messages) this.published.push(message)
    yield {}
  }

  /** The reports about a task, as "state: message" or "state: err". */
  reported(taskId: string): readonly string[] {
    return this.reports
      .filter(report => report.taskId === taskId)
      .map(({ status }) => `${status.state}: ${status.err === '' ? status.message : status.err}`)
  }
}
