import { nodeName } from '../../src/api/dashboard/rows.ts'
import type { Node, Service } from '../../src/api/generated/objects.ts'
import type { Trouble, TroubleSubject } from '../../src/api/generated/troubles.ts'
import type { ServiceRoutes } from '../../src/api/swarm/http/service-routes.ts'
import { titleWithoutFigure, type TroubleDraft } from '../../src/api/swarm/trouble/new-trouble.ts'
import type { StoreView } from '../store/object-store.ts'

export const SECOND_MS = 1_000
export const MINUTE_MS = 60 * SECOND_MS
export const HOUR_MS = 60 * MINUTE_MS
/** How long a one-time event stays listed, so that last night's events are still visible in the morning. */
export const EVENT_RETENTION_MS = 12 * HOUR_MS

/** One observation of a trouble in one evaluation. The tracker decides whether it is listed for users. */
export interface Finding extends TroubleDraft {
  /** When the trouble began, taken from the store so that all leaders agree. Default: when it was first detected. */
  readonly sinceMs?: number | undefined
  /**
   * How long the trouble must last before it is listed, like `for` in Prometheus. With Infinity it is never listed: it
   * is expected, and only explains other troubles.
   */
  readonly graceMs?: number
  /** How long the trouble stays listed after it was last detected, like `keep_firing_for` in Prometheus. */
  readonly holdMs?: number
  /** Whether the grace period keeps running through gaps that are shorter than the hold time. */
  readonly mayFlap?: boolean
  /** Ids of the troubles that could be the cause. The first that exists is listed instead of this trouble. */
  readonly causedBy?: readonly string[]
  /** Whether the trouble is probably over. It then stays listed, but raises no new alert. */
  readonly isRecovering?: boolean
  /** Whether users notice the trouble. Such a trouble is never hidden behind a cause that is not listed. */
  readonly isSymptom?: boolean
  /** Label under which the root cause's text lists this subject and others with the same label: "LABEL: a, b." */
  readonly effect?: string
}

/** The input of trouble detectors: the cluster state, the time, and the open troubles. */
export interface DetectionContext {
  readonly view: StoreView
  readonly nowMs: number
  /** The open troubles by id: listed now, or folded into their root cause. */
  readonly open: ReadonlyMap<string, Trouble>
}

/** How a feature takes part in the leader's search for troubles. The hooks run in list order. */
export interface TroubleHooks {
  /** The feature's own troubles, for `shoal status`, the dashboard and alerts. */
  findTroubles?(context: DetectionContext): readonly Finding[]
  /** A note on which data has no backup. It is not a trouble, so it raises no alert. */
  protectionNote?(view: StoreView): string | undefined
  /** Rewrites or drops the findings of the core and of all features. */
  adjustTroubles?(context: DetectionContext, findings: readonly Finding[], routes: ServiceRoutes): readonly Finding[]
}

/** Repeats an open trouble as a finding, for detectors that cannot evaluate it right now. Empty if it is not open. */
export function repeatIfOpen({ open }: DetectionContext, id: string): readonly Finding[] {
  const trouble = open.get(id)
  if (trouble?.subject === undefined) return []
  const { kind, subject, severity } = trouble
  const title = titleWithoutFigure(trouble)
  return [{ ...trouble, title, subject, key: id.slice(kind.length + 1), isCritical: severity === 'critical' }]
}

export function nodeSubject(node: Node): TroubleSubject {
  return { type: 'node', id: node.id, name: nodeName(node) }
}

export function serviceSubject({ id, spec }: Service): TroubleSubject {
  return { type: 'service', id, name: spec?.annotations?.name ?? id }
}
