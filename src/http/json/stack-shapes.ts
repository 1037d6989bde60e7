import { NETWORK_CREATE, VOLUME_CREATE } from './resource-shapes.ts'
import { list, object, STRING_MAP, STRINGS } from './shape.ts'
import { CONFIG_SPEC, SECRET_SPEC, SERVICE_SPEC } from './swarm-shapes.ts'

/** Body of POST /shoal/stacks/{name}/plan and /deploy. */
export const STACK_DEPLOY = object({
  Networks: list(NETWORK_CREATE),
  Secrets: list(SECRET_SPEC),
  Configs: list(CONFIG_SPEC),
  Volumes: list(VOLUME_CREATE),
  Services: list(SERVICE_SPEC),
  File: 'string',
  Commit: object({ ID: 'string', Subject: 'string', Inputs: object({ Files: STRINGS, Digests: STRINGS }) }),
  Origin: object({
    Repository: 'string',
    Folder: 'string',
    Commit: 'string',
    Modified: 'boolean',
    Person: 'string',
    Variables: STRINGS,
  }),
  Prune: 'boolean',
  SkippedServices: list('string'),
  RegistryAuth: STRING_MAP,
  PlanID: 'string',
  Watched: 'boolean',
  OnFailure: 'string',
})

/** Body of POST /shoal/stacks/{name}/rollout. */
export const STACK_ROLLOUT = object({ Revision: 'integer', State: 'string' })

/** Body of POST /shoal/stacks/{name}/file. */
export const STACK_FILE = object({ File: 'string', Prune: 'boolean', PlanID: 'string', OnFailure: 'string' })

/** Body of POST /shoal/stacks/{name}/rollback. */
export const STACK_ROLLBACK = object({ Revision: 'integer', PlanID: 'string', AfterFailure: 'boolean' })
