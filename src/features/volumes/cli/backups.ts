import { humanSize } from '../../../base/human-size.ts'
import { print, printError } from '../../../cli/cli-context.ts'
import { command } from '../../../cli/command/command.ts'
import { text, toggle } from '../../../cli/command/flag.ts'
import { FORMAT_HELP, renderListOf } from '../../../cli/output/list.ts'
import { timeText } from '../../../cli/output/time-text.ts'
import type { FindBackupsJson } from '../model.ts'
import { resolveRepositorySettings, REPOSITORY_FLAGS } from './backup-repository.ts'
import { shortBackupId } from './backup-status.ts'

export const VOLUME_BACKUPS = command({
  usage: '[OPTIONS] [VOLUME]',
  note: "'shoal volume backup' creates a backup; 'shoal volume backup-status' shows the last and next one.",
  examples: ['shoal volume backups shop_data', 'shoal volume backups --secret backups'],
  words: [0, 1],
  flags: {
    ...REPOSITORY_FLAGS,
    format: text(FORMAT_HELP),
    node: text("Node that reads the repository (default: the volume's node, or this one)"),
    quiet: toggle('Only show IDs', { short: 'q' }),
  },
  run: async (context, { words: [name], flags }) => {
    const body: FindBackupsJson = {
      ...(await resolveRepositorySettings(context, flags)),
      Volume: name,
      Node: flags.node,
    }
    const backups = await context.api().post('/shoal/backups/search', body)
    for (const warning of backups[0]?.Warnings ?? []) printError(context, `Warning: ${warning}`)
    const rows = backups.map(backup => ({
      ID: shortBackupId(backup.ID),
      Time: timeText(Math.floor(Date.parse(backup.Time) / 1000)),
      Volumes: backup.Volumes.join(','),
      Size: humanSize(backup.Size, 3),
      Node: backup.Node,
      Cluster: backup.Cluster.slice(0, 12),
      Services: backup.Services.join(','),
      Images: backup.Images.map(image => image.replace(/(:[^:/@]+)@.*/, '$1')).join(','),
    }))
    const columns = [
      ['ID', 'ID'],
      ['TIME', 'Time'],
      ['VOLUMES', 'Volumes'],
      ['SIZE', 'Size'],
      ['NODE', 'Node'],
      ['CLUSTER', 'Cluster'],
      ['IMAGES', 'Images'],
    ] as const
    print(context, renderListOf({ columns, rows }, flags))
  },
})
