import type { TroublesJson } from '../api/engine/trouble-json.ts'
import { versionNeeded } from '../api/swarm/capability.ts'
import { ShoalError } from '../base/errors.ts'
import { isUnknownRoute, type ApiClient } from './api-client.ts'

/**
 * Fetches the entries of `shoal status`.
 * @throws ShoalError `not-supported` for dockerd, and for Shoal daemons that are too old
 */
export async function readTroubles(api: ApiClient): Promise<TroublesJson> {
  return api.get('/shoal/troubles').catch((error: unknown) => {
    if (!isUnknownRoute(error)) throw error
    const message = `this daemon has no list of troubles: it needs ${versionNeeded('resources')}`
    throw new ShoalError('not-implemented', 'not-supported', message)
  })
}
