import type { StateSummary } from '../../api/swarm/state-summary.ts'
import { openFile } from '../files.ts'

/** Maximum number of listed names; the others are counted. */
const NAMES_MAX = 20

/** Describes a backup after reading all of it, which verifies the whole file. */
export async function describeBackup(path: string, passphrase: string): Promise<string> {
  // Loaded on demand, since only this command needs these libraries.
  const [{ openBackup }, { readLabel }, { readState }] = await Promise.all([
    import('../../platform/backup/open-backup.ts'),
    import('../../platform/backup/sealed-stream.ts'),
    import('../../api/swarm/state-summary.ts'),
  ])
  const { summary } = await readState(openBackup(await openFile(path), passphrase))
  const label = await readLabel(await openFile(path))
  return (
    `Saved:    ${new Date(label.createdAtMs).toISOString()} by shoal ` +
    `${label.productVersion}\n${describeState(summary)}`
  )
}

export function describeState({ clusterId, index, counts, managers, services, isAutolocked }: StateSummary): string {
  const names =
    services.length <= NAMES_MAX
      ? services.join(', ')
      : `${services.slice(0, NAMES_MAX).join(', ')} and ${services.length - NAMES_MAX} more`
  return [
    `Cluster:  ${clusterId}${isAutolocked ? ', autolocked' : ''}, state of index ${index}`,
    `Nodes:    ${counts.node}, of these managers: ${managers.join(', ')}`,
    `Services: ${counts.service}${names === '' ? '' : ` (${names})`}, with ${counts.task} tasks`,
    `Others:   ${counts.secret} secrets, ${counts.config} configs, ${counts.network} networks`,
  ].join('\n')
}
