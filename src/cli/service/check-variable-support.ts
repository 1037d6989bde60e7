import type { ServiceSpec } from '../../api/engine/swarm-json.ts'
import { versionNeeded, versionSupports } from '../../api/swarm/capability.ts'
import { variableOfJson } from '../../api/swarm/secret-variables.ts'
import { NeedsShoalError } from '../../client/api-client.ts'
import type { CliContext } from '../cli-context.ts'

/**
 * Keeps secret variables from Docker's managers and older ones of Shoal. Those would accept the service, and stop its
 * tasks for others that their nodes reject.
 * @throws ShoalError `not-supported`
 */
export async function checkVariableSupport(context: CliContext, specs: readonly ServiceSpec[]): Promise<void> {
  if (!specs.some(({ TaskTemplate }) => TaskTemplate?.ContainerSpec?.Secrets?.some(variableOfJson))) return
  const { Components } = await context.api().get('/version')
  const version = Components?.find(({ Name }) => Name === 'Shoal')?.Version
  if (version === undefined || !versionSupports(version, 'secret-variables'))
    throw new NeedsShoalError(`secret variables need ${versionNeeded('secret-variables')} on the managers`)
}
