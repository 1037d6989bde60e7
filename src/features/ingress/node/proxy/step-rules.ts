import type { IngressState } from './ingress-state.ts'
import type { SharedParts } from './shared-parts.ts'

/** What the rules of a step are made with. */
export interface StepContext {
  /** Its place among the steps of the route, from 1. */
  readonly number: number
  /** Fetches the path in the one spelling that the step is to judge. */
  readonly path: string
  readonly serviceName: string
  readonly state: IngressState
  readonly parts: SharedParts
  /** How many bytes surely fit into a buffer of the proxy. */
  readonly bufferBytes: number
}

export interface StepRules {
  readonly request?: readonly string[]
  /** Actions of `http-after-response`, each with a condition or none. */
  readonly response?: readonly ResponseRule[]
}

export type ResponseRule = readonly [action: string, condition?: string]

/** The query with its question mark, in a log format. */
export const QUERY = '%[pathq,regsub("^[^?]*",)]'

export function isSet(variable: string): string {
  return `{ var(${variable}) -m found }`
}
