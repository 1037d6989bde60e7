import { STICKY_VOLUMES_RPC } from '../../../api/generated/methods.ts'
import { versionNeeded } from '../../../api/swarm/capability.ts'
import { ShoalError } from '../../../base/errors.ts'
import type { SwarmNode } from '../../../node/swarm-node.ts'
import { managerCaller } from '../../../daemon/api/call-manager.ts'
import type { StickyVolumesBackend } from './sticky-volume-routes.ts'

export function createStickyVolumesBackend(swarm: SwarmNode): StickyVolumesBackend {
  const message = `this command needs ${versionNeeded('sticky-volumes')} on the leader: upgrade all managers`
  const call = managerCaller(swarm, () => new ShoalError('not-implemented', 'managers-outdated', message))
  return {
    list: signal => call(STICKY_VOLUMES_RPC.list, {}, signal),
    move: (request, signal) => call(STICKY_VOLUMES_RPC.move, request, signal),
    use: (request, signal) => call(STICKY_VOLUMES_RPC.use, request, signal),
  }
}
