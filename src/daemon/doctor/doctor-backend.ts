import type { NetworkDoctorBackend } from '../../http/routes/network-doctor.ts'
import { requireMethod } from '../../http/server/not-supported.ts'
import type { NetworkDoctorDeps } from './network-doctor.ts'
import type { Networks } from '../../../agent/network/networks.ts'

/** Loads the network doctor on demand. */
export function createDoctorBackend({
  networks,
  ...parts
}: Omit<NetworkDoctorDeps, 'examine' | 'networkIds'> & { readonly networks: Networks }): NetworkDoctorBackend {
  return {
    diagnose: async (target, signal) => {
      const { NetworkDoctor } = await import('./network-doctor.ts')
      const examine = requireMethod(networks, 'examine', 'examining networks')
      const networkIds = (): readonly string[] => [...networks.overlayRevisions().keys()]
      return new NetworkDoctor({ ...parts, examine, networkIds }).diagnose(target, signal)
    },
  }
}
