import { withRelayId } from '../../../../agent/task-access.ts'
import { make } from '../../../api/codec/codec.ts'
import type { AccessState } from '../../../api/generated/access.ts'
import type { DashboardVisit } from '../../../api/generated/dashboard-relay.ts'
import { DASHBOARD_RELAY_RPC } from '../../../api/generated/methods.ts'
import type { RelayPart } from '../../../api/generated/relay.ts'
import { abortable } from '../../../base/async/abort.ts'
import { createLatch } from '../../../base/async/latch.ts'
import { TaskGroup } from '../../../base/async/task-group.ts'
import type { RpcClient } from '../../../base/rpc.ts'
import { RelayStream } from '../../../daemon/task-access/relay-stream.ts'
import { Gate } from '../../../dashboard/gate/gate.ts'
import { TeamSessions } from '../../../dashboard/gate/team-sessions.ts'
import { commonGateDeps, watchAccessState, type TeamAccessDeps } from './team-access.ts'

/** Serves the dashboard behind the HTTP ingress, with the same authentication and roles as on a dedicated port. */
export class IngressGate implements AsyncDisposable {
  readonly #gate: Gate
  readonly #work: TaskGroup
  readonly #hasState = createLatch()
  #host = ''

  constructor(deps: Omit<TeamAccessDeps, 'live'>) {
    const sessions = new TeamSessions(deps.clock)
    this.#gate = new Gate({
      ...commonGateDeps(sessions, deps),
      isBehindIngress: true,
      isOwnName: name => name === this.#host,
    })
    this.#work = new TaskGroup(deps.logger)
    const use = (state: AccessState | undefined): void => {
      sessions.use(state)
      this.#hasState.open()
    }
    this.#work.run('watch access records', signal => watchAccessState({ use }, deps, signal))
  }

  answer(manager: RpcClient, { relayId, host }: DashboardVisit): void {
    this.#host = host
    this.#work.run('take a connection for the dashboard', async signal => {
      await abortable(this.#hasState.opened, signal)
      const open = (parts: AsyncIterable<RelayPart>, streamSignal: AbortSignal): AsyncIterable<RelayPart> =>
        manager.stream(DASHBOARD_RELAY_RPC.answer, withRelayId(relayId, withReadySignal(parts)), {
          signal: streamSignal,
        })
      this.#gate.accept(new RelayStream({ open, lingers: true }))
    })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#work[Symbol.asyncDispose]()
    await this.#gate[Symbol.asyncDispose]()
  }
}

/** Prepends an empty message to the relay stream. The ingress node waits for it before sending its request. */
async function* withReadySignal(parts: AsyncIterable<RelayPart>): AsyncIterable<RelayPart> {
  yield make('RelayPart', {})
  yield* parts
}
