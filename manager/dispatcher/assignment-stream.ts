import { omitHeld } from '../../src/api/calls/resumed-assignments.ts'
import type { Assignment, AssignmentsMessage, AssignmentsRequest } from '../../src/api/generated/dispatcher.ts'
import type { Secret } from '../../src/api/generated/objects.ts'
import { hasHttpIngress, isIngressNode } from '../../src/api/swarm/http/ingress-settings.ts'
import { secretsOf } from '../../src/api/swarm/http/route-parts.ts'
import { ServiceRoutes } from '../../src/api/swarm/http/service-routes.ts'
import type { Clock } from '../../src/base/clock.ts'
import type { StoreView } from '../store/object-store.ts'
import { assignmentSet, diffAssignments, type AssignmentSet } from './assignment-set.ts'
import { applyChanges, changesOfTasks } from './changed-tasks.ts'
import type { IncrementalTables } from './incremental-tables.ts'
import type { NetworkTableCache } from './network-table-cache.ts'
import { EVERYTHING, type NodeSession } from './node-session.ts'
import type { PluginSecrets } from './plugin-secrets.ts'
import { SendPacer } from './send-pacer.ts'
import type { StoreRounds } from './store-rounds.ts'

export interface AssignmentStreamDeps {
  readonly clock: Clock
  readonly view: () => StoreView
  readonly sessionCount: () => number
  /** Paces the incremental messages of all streams. Each message costs 1. */
  readonly rounds: StoreRounds
  /** Paces the first, complete message of each stream. Its cost is the node's number of tasks. */
  readonly completeRounds: StoreRounds
  readonly tables: NetworkTableCache
  readonly incrementalTables: IncrementalTables
  readonly secrets: PluginSecrets
  readonly httpSecrets: HttpSecrets
}

/** Sends a node the assignments that it lacks, then the changes each time that the session is woken. */
export async function* streamAssignments(
  deps: AssignmentStreamDeps,
  session: NodeSession,
  request: AssignmentsRequest,
  callerSignal: AbortSignal,
): AsyncIterable<AssignmentsMessage> {
  const { changed, signal } = session.open('assignments', callerSignal)
  const pacer = new SendPacer(deps.clock, deps.sessionCount)
  session.takesNetworkChanges = request.takesNetworkChanges === true
  if (deps.completeRounds.isNeeded)
    await deps.completeRounds.wait(() => {
      signal.throwIfAborted()
      return 1 + deps.view().tasksOfNode(session.nodeId).length
    })
  signal.throwIfAborted()
  changed.takeAll()
  let sent = new Map<string, Assignment>()
  let taskIds = new Set([EVERYTHING])
  for (let sequence = 0; ;) {
    let changes = taskIds.has(EVERYTHING) ? undefined : changesOfTasks(deps.view(), session.nodeId, sent, taskIds)
    if (changes === undefined) {
      const set = assignmentsOf(deps, session, sent)
      changes = diffAssignments(sent, set)
      if (session.takesNetworkChanges) changes = deps.incrementalTables.reduce(changes, sent)
      session.sent = sent = set
    } else applyChanges(sent, changes)
    if (sequence === 0)
      yield { type: 'complete', appliesTo: '', resultsIn: String(++sequence), ...omitHeld(changes, request.held) }
    else if (changes.length > 0)
      yield { type: 'incremental', appliesTo: String(sequence), resultsIn: String(++sequence), changes }
    await changed.ready(signal)
    await pacer.wait(signal)
    if (deps.rounds.isNeeded && !changed.has(EVERYTHING)) {
      // Let task changes accumulate until this stream's turn. Any other change ends the wait early.
      await session.gatherTasks(deps.rounds.wait(() => 1))
      signal.throwIfAborted()
    }
    taskIds = changed.takeAll()
  }
}

function assignmentsOf(
  { view: present, tables, secrets, httpSecrets }: AssignmentStreamDeps,
  session: NodeSession,
  sent: AssignmentSet,
): Map<string, Assignment> {
  const view = present()
  const set = assignmentSet(
    view,
    session.nodeId,
    sent,
    (networkId, node) => tables.table(networkId, node),
    (secret, task) => secrets.valueFor(secret, task),
    httpSecrets.of(view, session.nodeId),
  )
  session.networks = new Set(
    [...set.values()].flatMap(({ network }) => (network === undefined ? [] : [network.networkId])),
  )
  return set
}

/** Finds the secrets that HTTP ingress nodes need: certificates, and user lists for basic authentication. */
export class HttpSecrets {
  readonly #routes = new ServiceRoutes()
  #last: { readonly view: StoreView; readonly secrets: readonly Secret[] } | undefined

  of(view: StoreView, nodeId: string): readonly Secret[] {
    const cluster = view.cluster()
    if (!hasHttpIngress(cluster) || !isIngressNode(cluster, view.get('node', nodeId))) return []
    // Cache the result per store view, because the streams of all ingress nodes ask with the same view in turn.
    if (this.#last?.view !== view) this.#last = { view, secrets: this.#find(view) }
    return this.#last.secrets
  }

  #find(view: StoreView): readonly Secret[] {
    const routes = this.#routes.allServed(view.list('service'), view.cluster())
    const names = new Set(routes.flatMap(secretsOf).map(name => name.toLowerCase()))
    return [
      ...view.list('secret').filter(isServed),
      ...[...names].flatMap(name => view.findByName('secret', name) ?? []),
    ]
  }
}

/** Whether the secret holds an ACME certificate, or the response to an ACME challenge. */
function isServed({ certificate, spec }: Secret): boolean {
  return (
    certificate !== undefined &&
    ((spec?.data.length ?? 0) > 0 || (certificate.challenge ?? certificate.dnsChallenge) !== undefined)
  )
}
