import { versionNeeded } from '../../src/api/swarm/capability.ts'
import type { NetworkSpec } from '../../src/api/generated/specs.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { wantsEncryption } from '../store/ingress-encryption.ts'
import type { StoreView } from '../store/object-store.ts'

/** The driver option that enables encryption, whatever its value, as in Docker. */
const OPTION = 'encrypted'

/** Adds encryption to a new overlay if the cluster's settings ask for it. */
export function withEncryption(view: StoreView, spec: NetworkSpec): NetworkSpec {
  const { name = '', options = {} } = spec.driver ?? {}
  if (!wantsEncryption(view) || (name !== '' && name !== 'overlay') || OPTION in options) return spec
  return { ...spec, driver: { name: 'overlay', options: { ...options, [OPTION]: '' } } }
}

/** @throws ShoalError `no-node-encrypts` (failed-precondition) when no node supports encrypted networks */
export function checkEncryption(view: StoreView, spec: NetworkSpec): void {
  if (!(OPTION in (spec.driver?.options ?? {})) || !['', 'overlay'].includes(spec.driver?.name ?? '')) return
  const nodes = view.list('node').filter(node => node.status?.state === 'ready')
  const problems = nodes.map(({ description }) => {
    const { keys = [], problem = `it needs ${versionNeeded('encrypted-networks')}` } = description?.encryption ?? {}
    return keys.length > 0 ? undefined : `${description?.hostname ?? ''}: ${problem}`
  })
  if (nodes.length === 0 || problems.includes(undefined)) return
  throw new ShoalError(
    'failed-precondition',
    'no-node-encrypts',
    `no node of the cluster can encrypt networks; ${problems.slice(0, 3).join('; ')}`,
  )
}
