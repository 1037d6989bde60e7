import type { BackupStatusJson } from '../../features/volumes/model.ts'
import type { StickyVolumeJson, StickyVolumeList, VolumeTransferJson } from '../../api/engine/sticky-volume-json.ts'
import type { TroubleJson } from '../../api/engine/trouble-json.ts'
import { percent } from './format.ts'

const LEVELS = ['severe', 'warning', 'well'] as const

export interface VolumeSummary {
  readonly volume: StickyVolumeJson
  readonly backup: BackupStatusJson | undefined
  /** Warnings and errors from the status of the volume and of its backups. */
  readonly warnings: readonly string[]
  /** The open troubles whose subject is this volume. */
  readonly troubles: readonly TroubleJson[]
  readonly level: (typeof LEVELS)[number]
}

/** Summarizes volumes, worst first and then by name. With replicas, several nodes have a volume of the same name. */
export function volumeSummaries(
  { Volumes }: StickyVolumeList,
  backups: readonly BackupStatusJson[],
  allTroubles: readonly TroubleJson[],
): readonly VolumeSummary[] {
  const statuses = new Map(backups.map(status => [`${status.Node}/${status.Name}`, status]))
  const rank = ({ level }: VolumeSummary): number => LEVELS.indexOf(level)
  return Volumes.map((volume): VolumeSummary => {
    const backup = statuses.get(`${volume.Node}/${volume.Name}`)
    const failure = backup?.Failure && `The last backup failed: ${backup.Failure.Message}`
    const warnings = [volume.Problem, failure, backup?.Problem, backup?.Last?.Warning].flatMap(text => text || [])
    const troubles = allTroubles.filter(({ Subject }) => Subject.ID === volume.ID)
    const isSevere =
      ['away', 'lost'].includes(volume.State) || Boolean(failure) || troubles.some(each => each.Severity === 'critical')
    const level = isSevere ? 'severe' : warnings.length + troubles.length > 0 ? 'warning' : 'well'
    return { volume, backup, warnings, troubles, level }
  }).sort((a, b) => rank(a) - rank(b) || a.volume.Name.localeCompare(b.volume.Name, 'en', { numeric: true }))
}

/** Describes a transfer by its target node and progress: `to node-2, 40 %`. */
export function transferText({ To, Progress }: VolumeTransferJson): string {
  const hasPercentage = Progress?.Pass === 1 && Progress.TotalBytes > 0
  return `to ${To}${hasPercentage ? `, ${percent(Progress.Bytes / Progress.TotalBytes)}` : ''}`
}
