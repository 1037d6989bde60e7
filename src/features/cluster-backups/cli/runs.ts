import { parseBackupSettings } from '../../../api/swarm/volume/backup-settings.ts'
import { printableLine } from '../../../base/text/printable.ts'
import { confirm } from '../../../cli/ask.ts'
import { print } from '../../../cli/cli-context.ts'
import { command } from '../../../cli/command/command.ts'
import { text, toggle } from '../../../cli/command/flag.ts'
import { badUsage } from '../../../cli/command/parse.ts'
import { readSettingsFile } from '../../../cli/swarm/read-backup-settings.ts'
import { BACKUPS_PATH, type BackupOrderJson } from '../model.ts'
import { cancelRuns, followRun, runFailed } from './follow-run.ts'

export const BACKUP_CREATE = command({
  usage: '[OPTIONS] [STACK]',
  note: 'Such a backup does not count against the scheduled ones that are kept.',
  examples: ['shoal backup create', 'shoal backup create shop'],
  words: [0, 1],
  flags: { cancel: toggle("End the stack's running backups instead, or without STACK all") },
  run: async (context, { words: [Stack], flags }) =>
    void (await (flags.cancel ? cancelRuns(context, 'create', Stack) : followRun(context, 'create', { Stack }))),
})

export const BACKUP_TEST = command({
  usage: '[OPTIONS] [STACK]',
  examples: ['shoal backup test', 'shoal backup test shop'],
  words: [0, 1],
  flags: {
    'accept-sizes': toggle('Accept volumes that have shrunk to less than a quarter'),
    cancel: toggle("End the stack's running tests instead, or without STACK all"),
  },
  run: async (context, { words: [Stack], flags }) => {
    if (flags.cancel && flags['accept-sizes']) throw badUsage('--cancel takes no other option')
    await (flags.cancel
      ? cancelRuns(context, 'test', Stack)
      : followRun(context, 'test', { Stack, AcceptSizes: flags['accept-sizes'] }))
  },
})

export const BACKUP_RESTORE = command({
  usage: '[OPTIONS] [FILE]',
  note:
    'The cluster finishes a restore even if this command is interrupted. Run it again to follow it, ' +
    'or to continue after a failure.',
  examples: [
    'shoal backup restore backups.env  # everything, onto a new cluster',
    'shoal backup restore --stack shop --backup ebb0da64',
  ],
  words: [0, 1],
  flags: {
    backup: text('ID of the backup (default: the newest data of each stack and volume)'),
    cancel: toggle('End running restores instead; a stack that has switched stays restored'),
    'dry-run': toggle('Only show what would be restored'),
    stack: text('Restore only this stack, also a removed one'),
    trial: toggle('Rehearse: no routes, published ports, outbound network, schedules, alerts or backups'),
    yes: toggle('Replace services and data without asking', { short: 'y' }),
  },
  run: async (context, { words: [file], flags }) => {
    if (flags.cancel && (flags['dry-run'] || flags.backup !== undefined))
      throw badUsage('--cancel takes neither --dry-run nor --backup')
    if (flags.cancel) return cancelRuns(context, 'restore', flags.stack)
    if (file === undefined && !flags.stack)
      throw badUsage('give the settings file to restore everything, or --stack for one stack')
    const Settings = file === undefined ? undefined : await readSettingsFile(context, file)
    if (Settings !== undefined) parseBackupSettings(Settings)
    const order: BackupOrderJson = { Stack: flags.stack, Backup: flags.backup, Trial: flags.trial, Settings }
    const { Lines, Backup, ReplacesData, Plan } = await context.api().post(`${BACKUPS_PATH}/plan`, order)
    print(context, Lines.map(printableLine).join('\n'))
    if (flags['dry-run']) return
    const obstacle = flags.stack ? Plan?.Stacks[0]?.Obstacle : undefined
    if (obstacle) throw runFailed(`${obstacle} (nothing was replaced)`)
    if (
      ReplacesData &&
      !flags.yes &&
      !(await confirm(context, 'Replace the present services and data? The data is set aside for a week.'))
    )
      throw runFailed('nothing was restored; --yes replaces services and data without asking')
    await followRun(context, 'restore', { ...order, Backup: Plan?.Choice ?? Backup })
  },
})
