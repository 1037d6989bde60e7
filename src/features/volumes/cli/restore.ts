import type { StickyVolumeList } from '../../../api/engine/sticky-volume-json.ts'
import { confirm } from '../../../cli/ask.ts'
import { print, printError, type CliContext } from '../../../cli/cli-context.ts'
import { command } from '../../../cli/command/command.ts'
import { text, toggle } from '../../../cli/command/flag.ts'
import { LiveLines } from '../../../cli/output/live-lines.ts'
import { timeText } from '../../../cli/output/time-text.ts'
import type { RestoreRequestJson, RestorePlanJson } from '../model.ts'
import { awaitDataInPlace } from './await-moves.ts'
import { resolveRepositorySettings, REPOSITORY_FLAGS } from './backup-repository.ts'
import { jobFailedError, pollBackupStatusUntil, shortBackupId } from './backup-status.ts'

export const VOLUME_RESTORE = command({
  usage: '[OPTIONS] VOLUME',
  examples: [
    'shoal volume restore shop_data  # replaces the data with the newest backup',
    'shoal volume restore --secret backups --source shop_data trial  # into a new volume',
  ],
  words: [1, 1],
  flags: {
    ...REPOSITORY_FLAGS,
    backup: text('ID of the backup (default: the newest)'),
    detach: toggle('Do not wait for the restore', { short: 'd' }),
    force: toggle("Confirm that the volume's node, which is down, is switched off"),
    node: text('Node for a volume that does not exist (default: this one), or whose node is gone'),
    only: toggle('Do not restore the other volumes in the backup'),
    source: text('Name of the volume in the backup, if it differs'),
    yes: toggle('Replace data without asking', { short: 'y' }),
  },
  run: async (context, { words: [name = ''], flags }) => {
    const { backup: Backup, node: Node, source: Source, only: Only, force: Force } = flags
    let body: RestoreRequestJson = {
      ...(await resolveRepositorySettings(context, flags)),
      Backup,
      Node,
      Source,
      Only,
      Force,
    }
    const post = async (sent: RestoreRequestJson): Promise<RestorePlanJson> => {
      const plan = await context.api().post(`/shoal/volumes/${encodeURIComponent(name)}/restore`, sent)
      for (const warning of plan.Warnings ?? []) context.stderr.write(`Warning: ${warning}\n`)
      return plan
    }
    if (!flags.yes) {
      const plan = await post({ ...body, DryRun: true })
      const question = `Replace the data of ${plan.Replaced.join(', ')} with ${describeBackup(plan)}?`
      if (plan.Replaced.length > 0 && !(await confirm(context, question)))
        throw jobFailedError('nothing was restored; --yes replaces data without asking')
      body = { ...body, Backup: plan.Backup.ID }
    }
    const earlier = flags.detach ? [] : ((await context.api().get('/shoal/volumes')).Unused ?? [])
    const plan = await post(body)
    if (!flags.detach) await waitForRestore(context, name, plan.JobID)
    const isInPlace =
      !flags.detach &&
      (await awaitDataInPlace(context, ({ Name, Node }) => Node === plan.Node && plan.Volumes.includes(Name)))
    const verb = isInPlace ? 'Restored' : 'Restoring'
    print(context, `${verb} ${plan.Volumes.join(', ')} on node ${plan.Node} from ${describeBackup(plan)}`)
    if (isInPlace) await printUndo(context, plan, earlier)
  },
})

type Unused = NonNullable<StickyVolumeList['Unused']>

/** Prints the commands that bring back the data that the restore has set aside. */
async function printUndo(context: CliContext, { Replaced, Node }: RestorePlanJson, earlier: Unused): Promise<void> {
  const isNew = ({ Name }: Unused[number]): boolean => !earlier.some(each => each.Name === Name && each.Node === Node)
  const { Volumes, Unused = [] } = await context.api().get('/shoal/volumes')
  const commands = Unused.filter(
    each => each.Node === Node && Replaced.includes(each.Of) && each.Expires !== undefined && isNew(each),
  ).map(({ Name, Of }) => `shoal volume use ${Of} --node ${Node} --source ${Name}`)
  const users = new Set(
    Volumes.flatMap(each => (each.Node === Node && Replaced.includes(each.Name) ? each.Services : [])),
  )
  const first = users.size === 0 ? '' : `, scale ${[...users].join(', ')} to 0 and run`
  if (commands.length > 0) printError(context, `To undo this restore${first}: ${commands.join(' && ')}`)
}

function describeBackup({ Backup: { ID, Time } }: RestorePlanJson): string {
  return `backup ${shortBackupId(ID)} of ${timeText(Math.floor(Date.parse(Time) / 1000))}`
}

async function waitForRestore(context: CliContext, name: string, id: string): Promise<void> {
  const lines = new LiveLines(context, context.stdout.isTTY !== true)
  await pollBackupStatusUntil(context, statuses => {
    const phase = statuses.find(({ Restoring }) => Restoring?.JobID === id)?.Restoring?.Phase
    lines.show(phase === undefined ? [] : [phase === 'copying' ? 'Reading the backup' : 'Stopping the tasks'])
    if (phase !== undefined) return undefined
    if (statuses.some(({ DataJobID }) => DataJobID === id)) return true
    const failure = statuses.find(({ RestoreFailure }) => RestoreFailure?.JobID === id)?.RestoreFailure
    const reason = failure?.Message ?? 'the volume was removed or changed meanwhile'
    throw jobFailedError(`the restore of volume ${name} failed, and has replaced nothing: ${reason}`)
  })
}
