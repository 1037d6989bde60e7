import { versionNeeded } from './capability.ts'

/** The warning for a change that raises `Cluster.managerCapability`. */
export function downgradeWarning(capability: number): string {
  return (
    `with this change, the cluster's managers need ${versionNeeded(capability)} for good: ` +
    'a downgrade below that version is possible only by restoring an earlier backup'
  )
}
