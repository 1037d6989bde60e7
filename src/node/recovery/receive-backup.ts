import { createReadStream, createWriteStream, mkdirSync } from 'node:fs'
import { dirname } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { readState, type StateSummary } from '../../api/swarm/state-summary.ts'
import type { Clock } from '../../base/clock.ts'
import type { Random } from '../../base/random.ts'
import type { RestoreRequest } from './restore-request.ts'
import { openBackup } from '../../platform/backup/open-backup.ts'
import { hostOf, portOf } from '../address-parts.ts'
import { defaultAdvertise, listenFor, resolveAddress } from '../host-address.ts'
import type { ClusterRestore } from '../manager-config.ts'
import type { NodeCredentials } from '../node-certificates.ts'
import type { SwarmState } from '../swarm-state.ts'
import { restoredIdentity } from './restored-membership.ts'

/** Everything that this host needs to start the restored cluster. */
export interface ReceivedBackup {
  readonly state: SwarmState
  readonly credentials: NodeCredentials
  readonly restore: ClusterRestore
  /** Empty without autolock. */
  readonly unlockKey: string
  readonly summary: StateSummary
}

/**
 * Stores an encrypted backup in `file`, and verifies it to its end before anything starts.
 * @throws ShoalError `backup-…` (invalid-argument), `bad-address`
 */
export async function receiveBackup(
  request: RestoreRequest,
  file: string,
  { clock, random }: { readonly clock: Clock; readonly random: Random },
): Promise<ReceivedBackup> {
  const { passphrase, workerGraceMs, isTrial } = request
  const listenAddress = resolveAddress(request.listenAddress || '0.0.0.0:2377')
  const advertiseAddress =
    request.advertiseAddress === ''
      ? defaultAdvertise(listenAddress)
      : resolveAddress(request.advertiseAddress, portOf(listenAddress))
  const dataAddress =
    request.dataPathAddress === '' ? hostOf(advertiseAddress) : hostOf(resolveAddress(request.dataPathAddress))
  mkdirSync(dirname(file), { recursive: true, mode: 0o700 })
  await pipeline(request.backup, createWriteStream(file, { mode: 0o600, flush: true }))
  const { cluster, summary } = await readState(openBackup(createReadStream(file), passphrase))
  const { nodeId, credentials } = await restoredIdentity(cluster, { clock, random })
  return {
    state: {
      nodeId,
      clusterId: cluster.id,
      role: 'manager',
      listenAddress: listenFor(advertiseAddress, listenAddress),
      advertiseAddress,
      dataAddress,
      availability: 'active',
      managers: [{ nodeId, addr: advertiseAddress }],
      isFounding: true,
    },
    credentials,
    restore: { file, passphrase, workerGraceMs, isTrial, availability: 'active' },
    unlockKey: cluster.spec?.autoLockManagers === true ? cluster.unlockKey : '',
    summary,
  }
}
