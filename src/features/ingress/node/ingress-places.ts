import { join } from 'node:path'
import { SANDBOX_PREFIX } from '../../../../agent/network/overlay/overlays.ts'

/** The folder of a host's proxy, and the network namespace in which it runs. */
export function ingressPlaces(execRoot: string): {
  readonly folder: string
  readonly netnsOf: (networkId: string) => string
} {
  return {
    folder: join(execRoot, 'http-ingress'),
    netnsOf: networkId => join(execRoot, 'netns', `${SANDBOX_PREFIX}${networkId}`),
  }
}
