/** Has a few nodes send one request along each address, and merges what they saw. */
import type { AddressSurvey } from '../../src/api/generated/addresses.ts'
import type { AddressReport, Node, Observation, ObservedAddress } from '../../src/api/generated/objects.ts'
import { addressFault, isServerError, NO_NODE_RESPONDS } from '../../src/api/swarm/address-report.ts'
import { supports, versionNeeded } from '../../src/api/swarm/capability.ts'
import type { Clock, Timer } from '../../src/base/clock.ts'
import { absenceOf, hostnameOf } from './absent-nodes.ts'
import { unchecked, type StackAddress } from './list-addresses.ts'

/** One answer is enough. More nodes are asked, so that a dead one neither fails nor delays a deployment. */
const ASKED_NODES_MAX = 3
/** How long the other nodes may take once all is well. */
const STRAGGLER_MS = 200
const PROXY_FAULTS_MAX = 20
/** If nodes disagree, the first of these counts. */
const PRECEDENCE = ['answered', 'guarded', 'plain', 'silent', 'unchecked', 'unserved'] as const
const OLD_ANSWER: Observation = { state: 'silent', note: 'a replaced task has answered' }

/** @returns one observation for each probe; none if the node cannot send requests; undefined if it does not respond */
export type AskNode = (nodeId: string, survey: Omit<AddressSurvey, 'id'>) => Promise<readonly Observation[] | undefined>

/** By address and node, what was seen. */
type Replies = ReadonlyMap<StackAddress, Map<Node, Observation>>

/**
 * @param turn the number of earlier attempts, so that each asks other nodes
 * @param outgoing the IP addresses of replaced tasks. A proxy that is late still has them, but they prove nothing
 */
export async function observeAddresses(
  addresses: readonly StackAddress[],
  turn: number,
  { askNode, clock }: { readonly askNode: AskNode; readonly clock: Clock },
  outgoing: ReadonlySet<string> = new Set(),
): Promise<AddressReport> {
  const replies: Replies = new Map(addresses.map(address => [address, new Map()]))
  const questions = new Map<Node, StackAddress[]>()
  for (const address of addresses)
    for (const node of nodesToAsk(address, turn)) questions.set(node, [...(questions.get(node) ?? []), address])
  const asked = [...new Set([...questions.values()].flat())]
  const hasReply = (address: StackAddress): boolean => replies.get(address)?.size !== 0
  const merged = (): readonly ObservedAddress[] => addresses.map(address => merge(address, replies))

  let straggling: Timer | undefined
  await new Promise<unknown>((resolve, reject) => {
    const ask = async ([node, own]: readonly [Node, readonly StackAddress[]]): Promise<void> => {
      const seen = await askNode(node.id, {
        probes: own.map(({ probe }) => probe),
        nodeAddress: node.status?.addr ?? '',
      })
      if (seen === undefined) return
      for (const [at, address] of own.entries()) {
        const { responder = '', ...reply } = seen[at] ?? unchecked('the node cannot send requests')
        replies.get(address)?.set(node, outgoing.has(responder) ? OLD_ANSWER : reply)
      }
      if (asked.every(hasReply) && addressFault({ addresses: merged() }) === undefined)
        straggling ??= clock.after(STRAGGLER_MS, () => resolve(undefined))
    }
    Promise.all([...questions].map(ask)).then(resolve, reject)
  })
  straggling?.cancel()

  const report = { addresses: merged(), proxyFaults: proxyFaults(addresses, replies) }
  const fault = addressFault(report)
  if (fault !== undefined) return { ...report, isFinal: fault.service === '' && addresses.every(hasNoWorkingProxy) }
  // After an election, all nodes are silent for some seconds.
  const mayReply = addresses.some(({ seen, nodes }) => seen === undefined && nodes.some(isNewEnough))
  return { ...report, isFinal: !mayReply || addresses.some(hasReply) }
}

function isNewEnough(node: Node): boolean {
  return supports(node, 'address-surveys')
}

function canBeAsked(node: Node): boolean {
  return isNewEnough(node) && absenceOf(node) === undefined
}

function hasFailedProxy({ description }: Node): boolean {
  return Boolean(description?.httpProblem)
}

function hasNoWorkingProxy({ isRoute, nodes }: StackAddress): boolean {
  return !isRoute || nodes.every(hasFailedProxy)
}

function nodesToAsk({ seen, nodes, isRoute }: StackAddress, turn: number): readonly Node[] {
  const all = seen === undefined ? nodes.filter(canBeAsked) : []
  const start = (turn * ASKED_NODES_MAX) % Math.max(1, all.length)
  const rank = (node: Node): number => Number(isRoute && hasFailedProxy(node))
  return [...all.slice(start), ...all.slice(0, start)].sort((a, b) => rank(a) - rank(b)).slice(0, ASKED_NODES_MAX)
}

function merge(address: StackAddress, replies: Replies): ObservedAddress {
  const { service, key, isRoute, nodes, hasAnswered, earlierStatus } = address
  const all = [...(replies.get(address)?.values() ?? [])].sort(
    (a, b) => Number(isServerError(a)) - Number(isServerError(b)),
  )
  const best = address.seen ?? PRECEDENCE.flatMap(state => all.filter(each => each.state === state))[0]
  if (best !== undefined && best.state !== 'unserved')
    return {
      service,
      key,
      isRoute,
      seen: best,
      ...(hasAnswered && { hasAnswered }),
      ...(earlierStatus && { earlierStatus }),
    }
  // A proxy outlives its daemon, so one that cannot be asked may well serve.
  const unknown = nodes.filter(node => !(isRoute && hasFailedProxy(node)) && (best === undefined || !canBeAsked(node)))
  // The causes are in `proxyFaults`.
  if (isRoute && unknown.length === 0) return { service, key, isRoute, seen: { state: 'unserved', note: '' } }
  const areTooOld = unknown.length > 0 && !unknown.some(isNewEnough)
  const note = areTooOld ? `the nodes need ${versionNeeded('address-surveys')}` : NO_NODE_RESPONDS
  return { service, key, isRoute, seen: unchecked(note) }
}

/** A node that was asked knows best: a change reaches its description only after some seconds. */
function proxyFaults(addresses: readonly StackAddress[], replies: Replies): AddressReport['proxyFaults'] {
  const routes = addresses.filter(({ isRoute }) => isRoute)
  const faults = (routes[0]?.nodes ?? []).flatMap(node => {
    const [seen] = routes.flatMap(route => replies.get(route)?.get(node) ?? [])
    const problem = seen === undefined ? node.description?.httpProblem : seen.state === 'unserved' && seen.note
    return problem ? [{ hostname: hostnameOf(node), problem }] : []
  })
  return faults.slice(0, PROXY_FAULTS_MAX)
}
