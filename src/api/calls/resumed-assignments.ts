/**
 * When a node opens its assignment stream, it sends digests of the assignments that it already has. Assignments that
 * match the leader's are neither sent nor reported again. Digests cover content, not log positions, so they stay valid
 * after a restore.
 */
import { memoize } from '../../base/memoize.ts'
import { sha256Hex } from '../../system/sha256.ts'
import { encode } from '../codec/codec.ts'
import type {
  Assignment,
  AssignmentChange,
  AssignmentsMessage,
  Digests,
  NetworkTable,
} from '../generated/dispatcher.ts'
import type { Config, Secret, Task } from '../generated/objects.ts'

const DIGEST_LENGTH = 24

/** Memoized, because these parts are large, and many nodes share the same objects. */
const MEMOIZED_DIGESTS = {
  secret: memoize((secret: Secret) => digest(encode('Assignment', { secret }))),
  config: memoize((config: Config) => digest(encode('Assignment', { config }))),
  endpoints: memoize((endpoints: NetworkTable['endpoints']) => digest(encode('NetworkTable', { endpoints }))),
  services: memoize((services: NetworkTable['services']) => digest(encode('NetworkTable', { services }))),
}

/**
 * An assignment's digest. For a network table it covers only the id, nodes, endpoints and services. The rest is always
 * sent, because each leader numbers table revisions itself.
 */
export function assignmentDigest({ task, secret, config, network }: Assignment): string {
  if (task !== undefined) return taskDigest(task)
  if (secret !== undefined) return MEMOIZED_DIGESTS.secret(secret)
  if (config !== undefined) return MEMOIZED_DIGESTS.config(config)
  if (network === undefined) return ''
  const { networkId, nodes, endpoints, services } = network
  return (
    digest(encode('NetworkTable', { networkId, nodes })) +
    MEMOIZED_DIGESTS.endpoints(endpoints) +
    MEMOIZED_DIGESTS.services(services)
  )
}

/**
 * On the leader: reduces a complete set to what the node lacks. `held` has the digests that the node sent, and `stale`
 * those of them whose assignments have changed or are gone.
 */
export function omitHeld(
  complete: readonly AssignmentChange[],
  held: Digests | undefined,
): Pick<AssignmentsMessage, 'changes' | 'stale'> {
  if (held === undefined) return { changes: complete }
  const stale = new Set(held.digests)
  const changes: AssignmentChange[] = []
  for (const change of complete) {
    const { assignment = {} } = change
    if (stale.size === 0 || !stale.delete(assignmentDigest(assignment))) changes.push(change)
    else if (assignment.network !== undefined)
      changes.push(update({ network: { ...assignment.network, endpoints: [], nodes: [], services: [] } }))
  }
  return { changes, stale: { digests: [...stale] } }
}

/** On the node: the assignments that the leader has omitted. @param held by digest */
export function omittedOf({ stale }: AssignmentsMessage, held: ReadonlyMap<string, Assignment>): readonly Assignment[] {
  if (stale === undefined) return []
  const digests = new Set(stale.digests)
  return [...held].filter(([key]) => !digests.has(key)).map(([, assignment]) => assignment)
}

/** On the node: undoes omitHeld(). */
export function restoreOmitted(
  changes: readonly AssignmentChange[],
  omitted: readonly Assignment[],
): readonly AssignmentChange[] {
  const tables = new Map(omitted.map(({ network }) => [network?.networkId, network]))
  const restored = changes.map(change => {
    const network = change.assignment?.network
    const table = tables.get(network?.networkId)
    if (network === undefined || table === undefined) return change
    const { endpoints, nodes, services } = table
    return update({ network: { ...network, endpoints, nodes, services } })
  })
  return [...restored, ...omitted.filter(({ network }) => network === undefined).map(update)]
}

/** Covers all but the managers' own bookkeeping, whose changes are not sent to nodes. */
function taskDigest(task: Task): string {
  const status = { ...task.status, appliedAtMs: 0, appliedBy: '' }
  const bookkeeping = { meta: undefined, restart: undefined, servingSinceMs: undefined, verdict: undefined }
  return digest(encode('Task', { ...task, ...bookkeeping, status }))
}

function digest(bytes: Uint8Array): string {
  return sha256Hex(bytes).slice(0, DIGEST_LENGTH)
}

function update(assignment: Assignment): AssignmentChange {
  return { assignment, action: 'update' }
}
