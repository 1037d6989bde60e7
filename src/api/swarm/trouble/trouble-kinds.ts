import type { TroubleKind } from '../troubles.ts'

/** The kinds that managers list, in the order of docs/guide/monitoring.md. */
export const TROUBLE_KINDS: readonly TroubleKind[] = [
  'quorum-lost',
  'node-down',
  'manager-unreachable',
  'disk-full',
  'patch-unfinished',
  'crash-loop',
  'tasks-stopped',
  'tasks-pending',
  'update-paused',
  'rolled-back',
  'image-available',
  'image-update-stuck',
  'run-failed',
  'repository-unreachable',
  'sync-failed',
  'stack-drifted',
  'ingress-down',
  'certificate',
  'http-errors',
  'copy-failed',
  'backup-failed',
  'channel-failing',
]
