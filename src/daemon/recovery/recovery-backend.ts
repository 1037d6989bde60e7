import { RECOVERY_RPC } from '../../api/generated/methods.ts'
import type { Clock } from '../../base/clock.ts'
import { Readable } from 'node:stream'
import type { RecoveryBackend } from '../../http/routes/swarm-recovery.ts'
import { swarmStateError } from '../../api/swarm/swarm-state-error.ts'
import type { SwarmNode } from '../../node/swarm-node.ts'
import { VERSION } from '../version.ts'
import { createBackup } from './backup-stream.ts'

/** A RecoveryBackend for the API's routes. */
export function createRecoveryBackend(swarm: SwarmNode, clock: Clock): RecoveryBackend {
  return {
    backup: async (passphrase, signal) => {
      const manager = swarm.manager()
      const clusterId = swarm.state?.clusterId
      if (clusterId === undefined) throw swarmStateError('inactive')
      const stream = createBackup(
        manager,
        { clusterId, createdAtMs: clock.nowMs(), productVersion: VERSION },
        { passphrase, signal },
      )[Symbol.asyncIterator]()
      // Waits for the first bytes, so that most failures are an error response instead of a truncated file.
      const first = await stream.next()
      return Readable.from(
        (async function* () {
          for (let next = first; next.done !== true; next = await stream.next()) yield next.value
        })(),
      )
    },
    survey: async signal => swarm.manager().unary(RECOVERY_RPC.survey, {}, { signal }),
    announce: async request => swarm.announce(request),
    restore: async request => swarm.restoreCluster(request),
  }
}
