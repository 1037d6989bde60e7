import { reconnecting } from '../../../../src/cli/up/connection.ts'
import { makeRequest } from '../../../../src/cli/up/make-request.ts'
import { rollOut } from '../../../../src/cli/up/roll-out.ts'
import { readState } from '../../../../src/cli/up/stack-state.ts'
import type { Project } from '../../../../src/compose/project/adapt-project.ts'
import { withComposeDefaults } from '../../../../src/compose/project/adapt-services.ts'
import { commandContext, ROLL_OUT } from '../follow/up.ts'
import type { World } from '../world.ts'

/** `shoal up` of a Compose project. From the loaded file on, this is the product's code. */
export async function upProject(world: World, plain: Project, { wait } = { wait: true }): Promise<void> {
  const context = commandContext(world, world.control(), world.clock, new AbortController().signal)
  const project = { ...plain, model: withComposeDefaults(plain.model, () => true) }
  const start = await reconnecting(context, async () => readState(context, project.stack))
  const options = { withRegistryAuth: false, publishesExposed: false, recreates: () => false }
  const request = await makeRequest(context, project, start.services, options)
  await rollOut(context, project, request, start, {
    ...ROLL_OUT,
    wait,
    prune: false,
    acceptsRisks: true,
    isDryRun: false,
  })
}
