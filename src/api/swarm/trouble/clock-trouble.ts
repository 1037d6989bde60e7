/** Wrong clocks, as a host finds its own and as the leader finds them by comparison. */
import { humanDuration } from '../../../base/duration.ts'
import type { TroubleSubject } from '../../generated/troubles.ts'
import { counted, type TroubleDraft } from './new-trouble.ts'

const DAY_MS = 24 * 3_600_000
/** A shorter jump ahead is more likely a host that was off. */
const SUSPECT_AHEAD_MS = 14 * DAY_MS
/** From this difference to other nodes, a clock is wrong. Certificates allow for an hour. */
export const OFFSET_MAX_MS = 10 * 60_000

const REMEDY = 'Check "date" there, and let it follow a time server: "timedatectl set-ntp true".'

export function isSuspectJump(jumpMs: number): boolean {
  return jumpMs < 0 || jumpMs >= SUSPECT_AHEAD_MS
}

/** @param jumpMs see Clock.jumpMs() */
export function clockJumpTrouble(node: TroubleSubject, jumpMs: number): TroubleDraft {
  const meaning =
    jumpMs > 0
      ? 'Unless the host was off for so long, its clock is wrong. Meanwhile it deletes nothing by the new date.'
      : 'Either its clock is wrong now, or it was before.'
  return {
    ...clockTrouble(node),
    title: `The clock of ${node.name} has jumped ${jumpMs > 0 ? 'ahead' : 'back'}`,
    figure: `by ${amountOf(jumpMs)}`,
    cause: `No time server confirms the new time. ${meaning} With a wrong clock, certificates are refused.`,
    remedy: `${REMEDY} Without one, the new time is accepted after a week.`,
  }
}

export function clockOffsetTrouble(node: TroubleSubject, aheadMs: number): TroubleDraft {
  return {
    ...clockTrouble(node),
    title: `The clock of ${node.name} is ${aheadMs > 0 ? 'ahead' : 'behind'}`,
    figure: `by ${amountOf(aheadMs)}`,
    cause: 'It differs from the clocks of other nodes, so certificates may be refused, and logs are out of order.',
    remedy: REMEDY,
  }
}

function clockTrouble(node: TroubleSubject): Pick<TroubleDraft, 'kind' | 'key' | 'subject'> {
  return { kind: 'clock-wrong', key: node.id || node.name, subject: node }
}

function amountOf(offsetMs: number): string {
  const ms = Math.abs(offsetMs)
  return ms < 2 * DAY_MS ? humanDuration(ms).toLowerCase() : counted(Math.round(ms / DAY_MS), 'day')
}
