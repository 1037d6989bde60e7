/**
 * Name suffix of data that a node sets aside (keeps as an ordinary volume): `NAME.epoch-N`, `NAME.copy` or
 * `NAME.removed`, followed by `-2` and so on if that name is taken.
 */
const SUFFIX = /\.(epoch-\d+|copy|removed)(?:-\d+)?$/

/**
 * An epoch numbers a generation of a sticky volume's data. The volume's record has epoch 0 until its first task starts.
 * The same data, on the same node, is then epoch 1.
 */
export function dataEpoch({ epoch }: { readonly epoch: number }): number {
  return Math.max(epoch, 1)
}

/**
 * Each restore of the cluster begins a new incarnation. epoch = incarnation × this + counter, so that a volume's
 * histories before and after a restore never share an epoch.
 */
const EPOCHS_PER_INCARNATION = 1_000_000
const INCARNATIONS_SINCE_MS = Date.UTC(2026, 0)

/**
 * The incarnation number for a cluster that is being restored. It is based on the time, because separate restores of
 * one backup cannot coordinate.
 */
export function newIncarnation(earlier: readonly number[], nowMs: number): number {
  return Math.max(Math.floor((nowMs - INCARNATIONS_SINCE_MS) / 1000), Math.max(0, ...earlier) + 1)
}

export function firstEpochOf(incarnation: number): number {
  return incarnation * EPOCHS_PER_INCARNATION + 1
}

/** The incarnation that began the epoch; 0 for a cluster that was never restored. */
export function incarnationOf(epoch: number): number {
  return Math.floor(epoch / EPOCHS_PER_INCARNATION)
}

/** When the cluster was restored. */
export function incarnationMs(incarnation: number): number {
  return INCARNATIONS_SINCE_MS + incarnation * 1000
}

/** The name of the volume that the data was set aside from. */
export function originOf(setAsideName: string): string {
  return setAsideName.replace(SUFFIX, '')
}

/** The name under which a node sets aside the data of an earlier epoch. */
export function epochName(name: string, epoch: number): string {
  return `${name}.epoch-${epoch}`
}

export function isFormerCopy(setAsideName: string): boolean {
  return SUFFIX.exec(setAsideName)?.[1] === 'copy'
}
