import { realpath } from 'node:fs/promises'
import { parseBackupSettings, parseVariables, STATE_KEY_VARIABLE } from '../../../api/swarm/volume/backup-settings.ts'
import { printableLine } from '../../../base/text/printable.ts'
import { print, printError } from '../../../cli/cli-context.ts'
import { command } from '../../../cli/command/command.ts'
import { text } from '../../../cli/command/flag.ts'
import { badUsage } from '../../../cli/command/parse.ts'
import { readSettingsFile } from '../../../cli/swarm/read-backup-settings.ts'
import { CryptoRandom } from '../../../platform/clock/crypto-random.ts'
import { replaceFile } from '../../../system/replace-file.ts'
import { BACKUPS_PATH, type BackupLinesJson, type EnableBackupsJson } from '../model.ts'
import { followRun } from './follow-run.ts'

export const BACKUP_ENABLE = command({
  usage: '[OPTIONS] FILE',
  note:
    'FILE has lines for RESTIC_REPOSITORY and RESTIC_PASSWORD, ' +
    'and for S3 also AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.',
  examples: [
    'shoal backup enable backups.env',
    'shoal backup enable --schedule @hourly --keep hourly=24,daily=30 backups.env',
  ],
  words: [1, 1],
  flags: {
    keep: text('Scheduled backups to keep, or "all" (default daily=7,weekly=4,monthly=6)'),
    schedule: text('When to back up, in cron syntax and UTC (default "0 3 * * *")'),
    'test-schedule': text('When to test the newest backup, or "never" (default "0 5 * * 0")'),
  },
  run: async (context, { words: [file = ''], flags }) => {
    const given = await readSettingsFile(context, file)
    const { repository } = parseBackupSettings(given)
    const hasKey = Boolean(parseVariables(given)[STATE_KEY_VARIABLE]?.trim())
    if (!hasKey && file === '-')
      throw badUsage(
        `settings from standard input need a ${STATE_KEY_VARIABLE}, such as the output of "openssl rand -hex 32"`,
      )
    const Settings = hasKey
      ? given
      : `${given.trimEnd()}\n${STATE_KEY_VARIABLE}=${Buffer.from(new CryptoRandom().bytes(32)).toString('hex')}\n`
    const enable = (DryRun: boolean): Promise<BackupLinesJson> => {
      const body: EnableBackupsJson = {
        Settings,
        Schedule: flags.schedule,
        Keep: flags.keep,
        TestSchedule: flags['test-schedule'],
        DryRun,
      }
      return context.api().json('PUT', BACKUPS_PATH, { body, signal: context.signal })
    }
    // The key is in the file before any backup depends on it, but not before the cluster has accepted it.
    if (!hasKey) {
      await enable(true)
      await replaceFile(await realpath(file), Settings, { sync: true, mode: 0o600 })
      print(context, `Added ${STATE_KEY_VARIABLE} to ${file}. Earlier copies of that file cannot restore the cluster.`)
    }
    for (const line of (await enable(false)).Lines) printError(context, `Warning: ${line}`)
    print(
      context,
      `Backups to ${repository} are on. Keep ${file === '-' ? 'these settings' : file} outside the cluster: ` +
        'a restore needs nothing else.',
    )
    await followRun(context, 'create', {})
    const { Stacks, LeftOut = [] } = await context.api().get(BACKUPS_PATH)
    for (const what of [...Stacks.flatMap(stack => stack.LeftOut), ...LeftOut])
      print(context, `Left out: ${printableLine(what)}`)
  },
})

export const BACKUP_DISABLE = command({
  usage: '',
  examples: ['shoal backup disable'],
  words: [0, 0],
  flags: {},
  run: async context => {
    await context.api().delete(BACKUPS_PATH)
    print(context, 'Backups of the cluster are off. The repository keeps those that it has.')
  },
})
