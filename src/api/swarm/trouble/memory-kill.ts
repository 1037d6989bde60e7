/** The wording of kills for memory, for a task's error, troubles and the dashboard. */
import { binarySize } from '../../../base/human-size.ts'
import type { MemoryKill, MemoryKillCause } from '../../generated/troubles.ts'
import { OUT_OF_MEMORY } from '../task-state.ts'

/** Tasks' errors are stored with these words and parsed by other versions, so they must not change. */
const OVER_LIMIT = 'it used more than its memory limit'
const HOST_FULL = 'its node ran out of memory'
const UNKNOWN = 'its node cannot tell whether it reached a limit or the node was full'
const LARGEST_USER = / Beside it, \S+ used the most memory there: \S+\./g

export type KillFacts = Pick<MemoryKill, 'cause' | 'limitBytes'>

/** Why the kernel killed a process, as a clause. */
export function killReason({ cause, limitBytes }: KillFacts): string {
  if (cause === 'limit') return `${OVER_LIMIT} of ${binarySize(limitBytes, 4)}`
  return cause === 'host' ? HOST_FULL : UNKNOWN
}

/** The end of a killed task's error. It names no neighbour, because deployers read it. */
export function killError(kill: KillFacts): string {
  return kill.cause === 'unknown' ? OUT_OF_MEMORY : `${OUT_OF_MEMORY}: ${killReason(kill)}`
}

/** The cause in a killed task's error. Nodes before 0.5.0 give none. */
export function killCauseIn(error: string): MemoryKillCause {
  return error.includes(OVER_LIMIT) ? 'limit' : error.includes(HOST_FULL) ? 'host' : 'unknown'
}

/** The killReason() in a killed task's error. */
export function killReasonIn(error: string): string {
  return error.split(`${OUT_OF_MEMORY}: `)[1] ?? UNKNOWN
}

/** The sentence on who filled the host, with a space before it; empty if that is not known. */
export function largestUserSentence({ largestUser, largestUserBytes }: MemoryKill): string {
  if (largestUser === '') return ''
  return ` Beside it, ${largestUser} used the most memory there: ${binarySize(largestUserBytes, 4)}.`
}

export function withoutLargestUser(text: string): string {
  return text.replace(LARGEST_USER, '')
}

export function killRemedy(cause: MemoryKillCause, service: string): string {
  const why = `"shoal service why ${service}" shows its use of memory.`
  if (cause === 'limit') return `Raise the limit: "shoal service update --limit-memory SIZE ${service}". ${why}`
  if (cause === 'unknown') return `The node's kernel log ("dmesg") says which it was. ${why}`
  return (
    'Limit what fills the node, or reserve what this service needs, so that it gets a node with room: ' +
    `"shoal service update --reserve-memory SIZE ${service}". ${why}`
  )
}
