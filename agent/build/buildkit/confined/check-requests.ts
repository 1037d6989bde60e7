import type { ControlSolveRequest } from '../../../../src/api/generated/buildkit/control.ts'
import type { FrontendSolveRequest } from '../../../../src/api/generated/buildkit/gateway.ts'
import { CLUSTER_IMAGE_OPTION } from '../../../../src/api/engine/pushed-image-json.ts'
import { notForDeployers } from '../../deployer-refusal.ts'
import { outputType } from '../../export/output.ts'
import { rowOf } from '../control/option-table.ts'
import type { FrontendOptions } from '../frontend/frontend-request.ts'
import {
  EXPORTERS,
  FRONTEND_FIELDS,
  isEmpty,
  OPTIONS,
  SOLVE_FIELDS,
  type Decision,
  type Decisions,
} from './decisions.ts'

/** @throws `out-of-scope` (permission-denied) */
export function checkDeployerSolve(request: ControlSolveRequest): void {
  checkOptions(request.frontendAttrs)
  checkFields(request, SOLVE_FIELDS)
  for (const { type, attrs } of request.exporters)
    enforceDecision(rowOf(outputType(type), EXPORTERS), attrs, `an output of type ${type}`)
}

/** @throws `out-of-scope` (permission-denied) */
export function checkDeployerFrontend(request: FrontendSolveRequest): void {
  checkOptions(request.frontendOpt)
  checkFields(request, FRONTEND_FIELDS)
  if (!request.frontendOpt[CLUSTER_IMAGE_OPTION]) throw notForDeployers('another client', 'build with "shoal up"')
}

/** @throws `out-of-scope` (permission-denied) */
export function enforceDecision<T>(decision: Decision<T> | undefined, value: T, name: string): void {
  if (decision === 'allowed' || decision?.unless?.(value) === true) return
  throw notForDeployers(decision?.what ?? name, decision?.remedy)
}

function checkOptions(options: FrontendOptions): void {
  for (const [name, value] of Object.entries(options))
    enforceDecision(rowOf(name, OPTIONS), value, `the option ${name}`)
}

function checkFields(message: object, fields: Decisions<never>): void {
  for (const [name, value] of Object.entries(message))
    if (!isEmpty(value)) enforceDecision(rowOf(name, fields), value as never, `the field ${name}`)
}
