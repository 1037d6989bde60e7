import { humanSize } from '../../../base/human-size.ts'
import { print, printError, type CliContext } from '../../../cli/cli-context.ts'
import { command } from '../../../cli/command/command.ts'
import { text, toggle } from '../../../cli/command/flag.ts'
import { badUsage } from '../../../cli/command/parse.ts'
import { LiveLines } from '../../../cli/output/live-lines.ts'
import { pauseNote, type BackupStatusJson, type StartBackupJson } from '../model.ts'
import { resolveRepositorySettings, REPOSITORY_FLAGS } from './backup-repository.ts'
import { jobFailedError, pollBackupStatusUntil, shortBackupId } from './backup-status.ts'

export const VOLUME_BACKUP = command({
  usage: '[OPTIONS] VOLUME',
  note:
    "'shoal backup create' saves a stack's volumes with its services. Choose this command for one volume alone, or " +
    "for another repository. 'shoal volume backups' lists the stored backups; 'shoal volume backup-status' shows " +
    'the last and next one.',
  examples: [
    'shoal volume backup shop_data  # to the repository of the label shoal.volume.backup',
    'shoal volume backup --secret backups shop_data',
  ],
  words: [1, 1],
  flags: {
    ...REPOSITORY_FLAGS,
    cancel: toggle('Cancel the backup in progress'),
    detach: toggle('Do not wait for the backup', { short: 'd' }),
    init: toggle('Create the repository even if an earlier one has disappeared'),
    keep: text("Backups to keep (the volume's others are then removed), such as last=3,daily=7"),
    quiet: toggle("Only show the backup's ID", { short: 'q' }),
    to: text('Same as --repository'),
  },
  run: async (context, { words: [name = ''], flags, given }) => {
    const path = `/shoal/volumes/${encodeURIComponent(name)}/backup` as const
    if (flags.cancel) {
      const other = [...given].find(flag => flag !== 'cancel' && flag !== 'from')
      if (other !== undefined) throw badUsage(`--cancel excludes --${other}`)
      return context.api().delete(path, { from: flags.from })
    }
    if (flags.to !== undefined && flags.repository !== undefined) throw badUsage('--to excludes --repository')
    const repository = await resolveRepositorySettings(
      context,
      { ...flags, repository: flags.repository ?? flags.to },
      true,
    )
    const body: StartBackupJson = { ...repository, Keep: flags.keep, Init: flags.init }
    const { JobID } = await context.api().post(path, body)
    if (flags.detach) return
    const done = await waitForBackup(context, name, JobID, flags.quiet)
    const { ID = '', Repository = '', Size = 0, Added = 0, Warning = '' } = done[0]?.Last ?? {}
    const names = done.map(({ Name }) => Name).join(', ')
    const sizes = `${humanSize(Size, 3)}, ${humanSize(Added, 3)} new`
    const line = `Saved ${names} from node ${done[0]?.Node} to ${Repository} as backup ${shortBackupId(ID)} (${sizes})`
    print(context, flags.quiet ? shortBackupId(ID) : line)
    if (Warning !== '') printError(context, `WARNING: ${Warning}`)
    const note = pauseNote(name, done[0]?.Last?.PauseMs)
    if (note !== undefined) printError(context, note)
  },
})

/** Waits for a backup job and shows its progress. @returns the volumes that the job has saved */
async function waitForBackup(
  context: CliContext,
  name: string,
  id: string,
  isQuiet: boolean,
): Promise<readonly BackupStatusJson[]> {
  const lines = new LiveLines(context, isQuiet || context.stdout.isTTY !== true)
  return pollBackupStatusUntil(context, statuses => {
    const running = statuses.find(({ Running }) => Running?.JobID === id)?.Running
    lines.show(running === undefined ? [] : [progressText(running)])
    if (running !== undefined) return undefined
    const done = statuses.filter(({ Last }) => Last?.JobID === id)
    if (done.length > 0) return done
    const failure = statuses.find(({ Failure }) => Failure?.JobID === id)?.Failure
    throw jobFailedError(
      failure === undefined
        ? `the result of the backup is gone; \`shoal volume backups ${name}\` shows whether it was saved`
        : `the backup of volume ${name} failed: ${failure.Message}`,
    )
  })
}

function progressText({ Done, Size = 0 }: NonNullable<BackupStatusJson['Running']>): string {
  if (Done === undefined) return 'Waiting for the node, or for another backup to the same repository'
  return Size === 0 ? 'Preparing' : `Saving: ${humanSize(Math.min(Done, Size), 3)} of ${humanSize(Size, 3)}`
}
