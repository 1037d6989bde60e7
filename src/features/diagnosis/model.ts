/** The JSON of `GET /shoal/services/{id}/why?range=RANGE`. Times are RFC 3339. Unobserved figures are absent. */

/** The ranges of the series: `points` points, `stepMs` apart. The default is `1h`. */
export const DIAGNOSIS_RANGES = {
  '1h': { stepMs: 30_000, points: 120 },
  '24h': { stepMs: 300_000, points: 288 },
  '7d': { stepMs: 3_600_000, points: 168 },
  '14d': { stepMs: 3_600_000, points: 336 },
} as const

export type DiagnosisRange = keyof typeof DIAGNOSIS_RANGES

export interface RequestFigures {
  /** All requests through the HTTP ingress, including errors and unanswered ones. */
  readonly Requests: number
  /** Responses with a status of 500 or above. */
  readonly Errors: number
  readonly Unanswered: number
  /** Of the time to the task's first byte. */
  readonly MedianMs?: number
  readonly P95Ms?: number
}

/** Usage and limits are those of one task, so that they can be compared. */
export interface ResourceFigures {
  /** The mean of the tasks. */
  readonly CPUs?: number
  readonly CPULimit?: number
  /** The share of periods in which the CPU limit stopped a task, from 0 to 1. Absent without a limit. */
  readonly Throttled?: number
  /** The highest of any task. */
  readonly MemoryPeakBytes?: number
  readonly MemoryLimitBytes?: number
  /** Processes killed at their task's memory limit. If a node gave no figures, 0 kills of either kind are absent. */
  readonly LimitKills?: number
  /** Processes killed because their host had no memory left. */
  readonly HostKills?: number
}

export type Figures = RequestFigures & ResourceFigures

/** A change that replaced the service's tasks, such as an update, a restart or a rollback. Scaling is none. */
export interface DeploymentFigures {
  readonly At: string
  /** The revision of the service's stack that a client had deployed just before; absent if there was none. */
  readonly Revision?: number
  /** Of its tasks, for as long as they are kept. Its "before" is the previous deployment's. */
  readonly Figures: Figures
}

export interface TaskFigures {
  readonly ID: string
  /** As `shop_web.2`. */
  readonly Name: string
  /** The node's host name. */
  readonly Node: string
  readonly Figures: Figures
}

export interface PathFigures {
  /** Visitors' text, without query string and control characters; `(other)` for the rest. */
  readonly Path: string
  readonly Figures: RequestFigures
}

export interface SeriesPoint extends Figures {
  /** The start of the point's step. */
  readonly At: string
}

export type Cause =
  | 'down'
  | 'memory-limit'
  | 'full-host'
  | 'cpu-limit'
  | 'neighbour'
  | 'busy-host'
  | 'database-lock'
  | 'database-limit'
  /** A service that this one depends on is down, or is no database and at a limit. */
  | 'dependency'
  | 'packet-loss'
  | 'replica'
  | 'revision'
  | 'path'
  | 'application'
  /** Another trouble of `shoal status`. */
  | 'trouble'
  /** Requests were observed, and nothing is slow. */
  | 'none'
  /** "I cannot tell". */
  | 'unknown'

export interface Verdict {
  readonly Cause: Cause
  /** One line, without a full stop. */
  readonly Title: string
  /** The observations that show it, in sentences. */
  readonly Evidence: string
  /** Sentences, with commands in backticks. Empty if there is nothing to do. */
  readonly Remedy: string
}

/** A node whose figures are missing from the answer. */
export interface UnreadNode {
  readonly Node: string
  /** Completes a sentence that starts with the node's name, as "did not answer". */
  readonly Reason: string
}

export interface Diagnosis {
  readonly Service: { readonly ID: string; readonly Name: string }
  /** Whether the HTTP ingress has a route to the service. Without one, no requests are counted. */
  readonly IsRouted: boolean
  /** The last minute or two, on which the verdict rests. */
  readonly Recent: { readonly Seconds: number; readonly Figures: Figures }
  /** Oldest first. The last is "since the last deployment", and the one before it is "before". */
  readonly Deployments: readonly DeploymentFigures[]
  /** In the time of `Recent`, by name. */
  readonly Tasks: readonly TaskFigures[]
  /** In the last hour; those that took the most time in all come first. */
  readonly Paths: readonly PathFigures[]
  /** In the time of `Recent`, in the same order. */
  readonly RecentPaths: readonly PathFigures[]
  /** Oldest first. A step of which no node has figures has no point. */
  readonly Series: { readonly Range: DiagnosisRange; readonly StepMs: number; readonly Points: readonly SeriesPoint[] }
  readonly UnreadNodes: readonly UnreadNode[]
  readonly Verdict: Verdict
}

/** As `85ms` or `1.2s`; a dash for an unknown time. */
export function millisecondsText(ms: number | undefined): string {
  if (ms === undefined) return '-'
  return ms < 999.5 ? `${Math.max(1, Math.round(ms))}ms` : `${Number((ms / 1000).toFixed(ms < 10_000 ? 1 : 0))}s`
}

export function percentText(share: number): string {
  return `${Math.round(share * 100)}%`
}

declare module '../../api/engine/answers.ts' {
  interface Answers {
    'GET /shoal/services/{id}/why': Diagnosis
  }
}
