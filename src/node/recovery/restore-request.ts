import type { Readable } from 'node:stream'

/** A backup to restore the cluster from, and this host's addresses as in InitRequest. */
export interface RestoreRequest {
  readonly backup: Readable
  readonly passphrase: string
  readonly listenAddress: string
  readonly advertiseAddress: string
  readonly dataPathAddress: string
  /** How long to wait for workers before their tasks are replaced. */
  readonly workerGraceMs: number
  /** A rehearsal: restores without alerts, schedules, followed stacks, backups and certificate orders. */
  readonly isTrial?: boolean | undefined
}
