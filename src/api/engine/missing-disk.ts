/** The words for a disk that is not mounted, as nodes write them and managers recognise them. */

export interface MissingDisk {
  readonly mountPoint: string
  readonly isInFstab: boolean
  /** The node's file that says that it has used the disk; empty if it has none. */
  readonly record: string
}

/** Maximum number of missing disks that one trouble names. */
export const MISSING_DISKS_MAX = 5

export function diskNotMounted({ mountPoint }: MissingDisk): string {
  return `the disk at ${mountPoint} is not mounted`
}

/** Whether an error, or the reason for a volume's missing data, has the words of diskNotMounted(). */
export function namesMissingDisk(text: string): boolean {
  return /\bthe disk at \/.* is not mounted/.test(text)
}

/** What makes a node go on without the disk. */
export function howToGiveUp({ mountPoint, isInFstab, record }: MissingDisk): string {
  const steps = [isInFstab && `remove ${mountPoint} from /etc/fstab`, record !== '' && `delete ${record}`]
  return steps.filter(Boolean).join(' and ')
}
