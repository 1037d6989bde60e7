/** Finds the nodes with a wrong clock. The leader's own may be the wrong one, so the majority decides. */
import type { NodeReport } from '../../src/api/generated/troubles.ts'
import {
  clockJumpTrouble,
  clockOffsetTrouble,
  isSuspectJump,
  OFFSET_MAX_MS,
} from '../../src/api/swarm/trouble/clock-trouble.ts'
import { MINUTE_MS, nodeSubject, type DetectionContext, type Finding } from './finding.ts'

/** Time for a time server to correct or confirm the clock after a boot. */
const GRACE_MS = 2 * MINUTE_MS

export function clockFindings(
  { view }: DetectionContext,
  reports: ReadonlyMap<string, NodeReport>,
): readonly Finding[] {
  const clocks = view
    .list('node')
    .filter(({ status }) => status?.state === 'ready')
    .map(node => ({ node, jumpMs: 0, aheadMs: 0, ...reports.get(node.id)?.clock }))
  const steady = clocks.filter(({ jumpMs }) => jumpMs === 0).map(({ aheadMs }) => aheadMs)
  // Of two equal halves, the one that is nearer to the leader counts.
  const medianMs = steady.sort((a, b) => Math.abs(a) - Math.abs(b))[Math.floor((steady.length - 1) / 2)]
  return clocks
    .flatMap(({ node, jumpMs, aheadMs }) => {
      if (medianMs === undefined) return isSuspectJump(jumpMs) ? clockJumpTrouble(nodeSubject(node), jumpMs) : []
      const offsetMs = aheadMs - medianMs
      return Math.abs(offsetMs) > OFFSET_MAX_MS ? clockOffsetTrouble(nodeSubject(node), offsetMs) : []
    })
    .map(trouble => ({ ...trouble, graceMs: GRACE_MS, holdMs: 0 }))
}
