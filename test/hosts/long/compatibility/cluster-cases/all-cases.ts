import type { Scenario } from '../cases/case.ts'
import { JOB_CASES } from './job-cases.ts'
import { MESH_CASES } from './mesh-cases.ts'
import { NETWORK_CASES } from './network-cases.ts'
import { NODE_CASES } from './node-cases.ts'
import { PLACEMENT_CASES } from './placement-cases.ts'
import { SECRET_CASES } from './secret-cases.ts'
import { SERVICE_CASES } from './service-cases.ts'
import { STACK_CASES } from './stack-cases.ts'
import { TASK_CASES } from './task-cases.ts'
import { UPDATE_CASES } from './update-cases.ts'
import { VIEW_CASES } from './view-cases.ts'

/** The areas that run in one test file. To add an area: a file beside this one, an entry here. */
export const CLUSTER_SUBJECTS = {
  services: {
    service: SERVICE_CASES,
    update: UPDATE_CASES,
    job: JOB_CASES,
    task: TASK_CASES,
    placement: PLACEMENT_CASES,
  },
  cluster: {
    network: NETWORK_CASES,
    mesh: MESH_CASES,
    secret: SECRET_CASES,
    stack: STACK_CASES,
    view: VIEW_CASES,
    node: NODE_CASES,
  },
} as const

/** Scenarios for a cluster of three hosts, by area. */
export const CLUSTER_SCENARIOS: Readonly<Record<string, readonly Scenario[]>> = {
  ...CLUSTER_SUBJECTS.services,
  ...CLUSTER_SUBJECTS.cluster,
}
