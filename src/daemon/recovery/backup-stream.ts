import { RECOVERY_RPC } from '../../api/generated/methods.ts'
import { ShoalError } from '../../base/errors.ts'
import { streamOf, type RpcClient } from '../../base/rpc.ts'
import { frameRecords } from '../../platform/backup/framed-records.ts'
import { sealStream, type BackupLabel } from '../../platform/backup/sealed-stream.ts'

/** Shorter ones are easy to guess. */
const PASSPHRASE_LENGTH_MIN = 8

/**
 * Streams the encrypted state of the cluster, from the leader, or without one from this host's manager.
 * @throws ShoalError `backup-passphrase` (invalid-argument), and the manager's errors
 */
export function createBackup(
  manager: RpcClient,
  label: BackupLabel,
  options: { readonly passphrase: string; readonly signal: AbortSignal },
): AsyncIterable<Uint8Array> {
  checkPassphrase(options.passphrase)
  return sealStream(label, options.passphrase, frameRecords(savedRecords(manager, options.signal)))
}

/** @throws ShoalError `backup-passphrase` (invalid-argument) */
export function checkPassphrase(passphrase: string): void {
  if ([...passphrase].length < PASSPHRASE_LENGTH_MIN)
    throw new ShoalError(
      'invalid-argument',
      'backup-passphrase',
      `a backup needs a passphrase of at least ${PASSPHRASE_LENGTH_MIN} characters: it holds the cluster's ` +
        `secrets and its authority's key`,
    )
}

async function* savedRecords(manager: RpcClient, signal: AbortSignal): AsyncGenerator<Uint8Array, void, undefined> {
  for await (const { records } of manager.stream(RECOVERY_RPC.saveState, streamOf({}), { signal })) yield* records
}
