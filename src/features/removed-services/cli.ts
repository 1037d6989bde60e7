import { ShoalError } from '../../base/errors.ts'
import type { CliContext } from '../../cli/cli-context.ts'
import { hasRemoteCode, isUnknownRoute } from '../../client/api-client.ts'
import type { RemovedServicesJson } from './model.ts'

/** Reads what the cluster remembers of a stack's removed services. Older managers remember nothing. */
export async function readRemovedServices(context: CliContext, stack: string): Promise<RemovedServicesJson> {
  try {
    return await context.api().get('/shoal/removed-services', { stack })
  } catch (error) {
    // An older daemon refuses a deployer the routes that it does not know.
    const isRefused = error instanceof ShoalError && error.kind === 'permission-denied'
    if (isRefused || isUnknownRoute(error) || hasRemoteCode(error, 'managers-outdated'))
      return { Hosts: {}, PathNodes: {} }
    throw error
  }
}
