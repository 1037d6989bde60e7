import { nodeName } from '../../src/api/dashboard/rows.ts'
import type { Node, Service } from '../../src/api/generated/objects.ts'
import type { Trouble, TroubleSubject } from '../../src/api/generated/troubles.ts'
import type { ServiceRoutes } from '../../src/api/swarm/http/service-routes.ts'
import { titleWithoutFigure, type TroubleDraft } from '../../src/api/swarm/trouble/new-trouble.ts'
import type { StoreView } from '../store/object-store.ts'

export const SECOND_MS = 1_000
export const MINUTE_MS = 60 * SECOND_MS
export const HOUR_MS = 60 * MINUTE_MS
/** An event of last night is still listed in the morning. */
export const EVENT_MS = 12 * HOUR_MS

/** What is wrong at one moment. TroubleTracker decides whether it is listed. */
export interface Finding extends TroubleDraft {
  /** From the store, so that each leader has the same. Absent: since it was first found. */
  readonly sinceMs?: number | undefined
  /** It is listed once it has lasted this long. Infinity: it is expected, and only explains others. */
  readonly graceMs?: number
  /** It stays listed this long after it was last found. */
  readonly holdMs?: number
  /** Ids of troubles that would explain it. The first one that exists is listed in its place. */
  readonly causedBy?: readonly string[]
  /** It is probably over: it stays listed, but raises no new alert. */
  readonly isRecovering?: boolean
  /** Users notice it, so it is never hidden behind a cause that is not listed. */
  readonly isSymptom?: boolean
  /** Added to the cause of that trouble, with the names of all that have the same label: "LABEL: a, b." */
  readonly effect?: string
}

/** What finders look at. */
export interface Scene {
  readonly view: StoreView
  readonly nowMs: number
  /** The troubles that are listed or explained now, by id. */
  readonly open: ReadonlyMap<string, Trouble>
}

/** How a feature takes part in the leader's search for problems. The hooks run in list order. */
export interface ProblemHooks {
  /** The feature's own problems, for `shoal status`, the dashboard and alerts. */
  findProblems?(scene: Scene): readonly Finding[]
  /** Rewrites or drops the problems that the core and all features have found. */
  adjustProblems?(scene: Scene, findings: readonly Finding[], routes: ServiceRoutes): readonly Finding[]
}

/** An open trouble goes on unchanged, because it cannot be judged now. */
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
