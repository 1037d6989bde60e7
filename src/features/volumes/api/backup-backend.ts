import { BACKUPS_RPC } from '../../../api/generated/methods.ts'
import { versionNeeded } from '../../../api/swarm/capability.ts'
import { hasCode, ShoalError } from '../../../base/errors.ts'
import { onlyAnswer, type RpcMethod } from '../../../base/rpc.ts'
import type { SwarmNode } from '../../../node/swarm-node.ts'
import { managerCaller } from '../../../daemon/api/call-manager.ts'
import type { VolumeBackupsBackend } from './backup-routes.ts'

/** Longer than the leader waits for a node that lists a repository. */
const SEARCH_TIMEOUT_MS = 180_000

export function createBackupBackend(swarm: SwarmNode): VolumeBackupsBackend {
  const message = `backups of volumes need ${versionNeeded('sticky-volumes')} on the leader: upgrade all managers`
  const outdated = (): Error => new ShoalError('not-implemented', 'managers-outdated', message)
  const call = managerCaller(swarm, outdated)
  const search = async <Req, Res>(method: RpcMethod<Req, Res>, request: Req, signal: AbortSignal): Promise<Res> => {
    await swarm.untilManagerAnswers()
    return onlyAnswer(swarm.manager(), method, request, { signal, timeoutMs: SEARCH_TIMEOUT_MS }).catch(
      (error: unknown) => {
        throw hasCode(error, 'no-such-method') ? outdated() : error
      },
    )
  }
  return {
    start: (request, signal) => call(BACKUPS_RPC.start, request, signal),
    cancel: (request, signal) => call(BACKUPS_RPC.cancel, request, signal),
    find: (request, signal) => search(BACKUPS_RPC.find, request, signal),
    restore: (request, signal) => search(BACKUPS_RPC.restore, request, signal),
    status: signal => call(BACKUPS_RPC.status, {}, signal),
  }
}
