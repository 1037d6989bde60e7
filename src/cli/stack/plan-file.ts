import { existsSync, writeFileSync } from 'node:fs'
import type { StackRequest } from '../../api/engine/stack-json.ts'
import { ShoalError } from '../../base/errors.ts'
import { decodeOrThrow } from '../../base/text/decode-text.ts'
import { readNamedFile } from '../files.ts'

/** The file of `stack plan --out`: everything that the deployment needs, with the data of secrets. */
export interface SavedPlan {
  readonly Stack: string
  readonly PlanID: string
  readonly Prune: boolean
  readonly Request: StackRequest
}

/** Writes a plan that only its owner can read. */
export function savePlan(path: string, plan: SavedPlan): void {
  writeFileSync(path, `${JSON.stringify(plan, null, 2)}\n`, { mode: 0o600 })
}

/**
 * @param text a file name, or the ID of a plan
 * @throws ShoalError `bad-flag` for anything else, or for the plan of another stack
 */
export function readPlan(text: string, stack: string): SavedPlan | { readonly PlanID: string } {
  if (!existsSync(text)) {
    if (/^[0-9a-f]{16}$/.test(text)) return { PlanID: text }
    throw badPlan(`--plan ${text}: no such file, and not a plan ID (16 digits)`)
  }
  const plan = parsePlanFile(text)
  if (plan.Stack !== stack) throw badPlan(`--plan ${text}: this plan is for the stack ${plan.Stack}, not ${stack}`)
  return plan
}

function parsePlanFile(path: string): SavedPlan {
  try {
    const plan = JSON.parse(decodeOrThrow(readNamedFile(path))) as Partial<SavedPlan> | null
    if (typeof plan?.PlanID === 'string' && typeof plan.Stack === 'string' && plan.Request !== undefined)
      return { Stack: plan.Stack, PlanID: plan.PlanID, Prune: plan.Prune === true, Request: plan.Request }
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error
  }
  throw badPlan(`--plan ${path}: not a plan file; create one with shoal stack plan --out FILE`)
}

function badPlan(message: string): ShoalError {
  return new ShoalError('invalid-argument', 'bad-flag', message)
}
