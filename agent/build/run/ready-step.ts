import type { AdmittedStep } from '../../engine/step/step-limits.ts'
import type { BuildSession } from '../build-session.ts'
import type { FilesBelow, OnMessage } from '../interpreter/operation.ts'
import type { PreparedMounts } from './run-mounts.ts'
import type { RunPlan } from './run-plan.ts'

/** A RUN that has its mounts and its limits. */
export interface ReadyStep {
  readonly plan: RunPlan
  readonly below: FilesBelow
  readonly mounts: PreparedMounts
  readonly limits: AdmittedStep
  readonly session: BuildSession
  readonly onMessage: OnMessage
}
