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
export const EVENT_MS = 12 * HOUR_MS

/** A problem as observed in one evaluation. ProblemTracker decides whether it is listed for users. */
export interface Finding extends TroubleDraft {
  /** When the problem began, taken from the store so that all leaders agree. Default: when it was first detected. */
  readonly sinceMs?: number | undefined
  /**
   * How long the problem must last before it is listed, like `for` in Prometheus. With Infinity it is never listed: it
   * is expected, and only explains other problems.
   */
  readonly graceMs?: number
  /** How long the problem stays listed after it was last detected, like `keep_firing_for` in Prometheus. */
  readonly holdMs?: number
  /** Whether the grace period keeps running through gaps that are shorter than the hold time. */
  readonly mayFlap?: boolean
  /** Ids of the problems that could be the cause. The first that exists is listed instead of this problem. */
  readonly causedBy?: readonly string[]
  /** Whether the problem is probably over. It then stays listed, but raises no new alert. */
  readonly isRecovering?: boolean
  /** Whether users notice the problem. Such a problem is never hidden behind a cause that is not listed. */
  readonly isSymptom?: boolean
  /** Label under which the root cause's text lists this subject and others with the same label: "LABEL: a, b." */
  readonly effect?: string
}

/** The input of problem detectors: the cluster state, the time, and the open problems. */
export interface Scene {
  readonly view: StoreView
  readonly nowMs: number
  /** The open problems by id: listed now, or folded into their root cause. */
  readonly open: ReadonlyMap<string, Trouble>
}

/** How a feature takes part in the leader's search for problems. The hooks run in list order. */
export interface ProblemHooks {
  /** The feature's own problems, for `shoal status`, the dashboard and alerts. */
  findProblems?(scene: Scene): readonly Finding[]
  /** Says which data has no backup. That is no trouble, so it sends no alert. */
  protectionNote?(view: StoreView): string | undefined
  /** Rewrites or drops the problems that the core and all features have found. */
  adjustProblems?(scene: Scene, findings: readonly Finding[], routes: ServiceRoutes): readonly Finding[]
}

/** Repeats an open problem as a finding, for detectors that cannot evaluate it right now. Empty if it is not open. */
export function unchanged({ open }: Scene, id: string): readonly Finding[] {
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
