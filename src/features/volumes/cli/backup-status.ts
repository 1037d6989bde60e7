import { humanDuration } from '../../../base/duration.ts'
import { messageOf, ShoalError } from '../../../base/errors.ts'
import { print, type CliContext } from '../../../cli/cli-context.ts'
import { command } from '../../../cli/command/command.ts'
import { text } from '../../../cli/command/flag.ts'
import { compareNatural } from '../../../cli/output/human.ts'
import { FORMAT_HELP, renderList } from '../../../cli/output/list.ts'
import type { BackupStatusJson } from '../model.ts'

const POLL_MS = 500
/** How long failed status requests are retried. A job survives a leader election or a daemon restart. */
const OUTAGE_TIMEOUT_MS = 60_000

export const VOLUME_BACKUP_STATUS = command({
  usage: '[OPTIONS] [VOLUME...]',
  note: "'shoal volume backup' creates a backup; 'shoal volume backups' lists the stored ones.",
  examples: ['shoal volume backup-status'],
  words: [0],
  flags: { format: text(FORMAT_HELP) },
  run: async (context, { words, flags }) => {
    const all = await context.api().get('/shoal/backups')
    const unknown = words.find(word => !all.some(({ Name }) => Name === word))
    if (unknown !== undefined) throw new ShoalError('not-found', 'no-such-volume', `no sticky volume ${unknown}`)
    const nowMs = context.clock.nowMs()
    const rows = all
      .filter(({ Name }) => words.length === 0 || words.includes(Name))
      .sort((a, b) => compareNatural(a.Name, b.Name))
      .map(status => ({
        Name: status.Name,
        Node: status.Node,
        Schedule: status.Schedule,
        Last: status.Last?.Time ?? '',
        LastID: status.Last?.ID ?? '',
        Next: status.Next,
        Repository: status.Last?.Repository ?? '',
        Running: status.Running !== undefined,
        Problem: status.Problem || (status.Failure?.Message ?? status.Last?.Warning ?? ''),
      }))
    const span = (time: string): string => humanDuration(Math.abs(Date.parse(time) - nowMs))
    type Row = (typeof rows)[number]
    const columns = [
      ['VOLUME', 'Name'],
      ['NODE', 'Node'],
      ['SCHEDULE', 'Schedule'],
      ['LAST BACKUP', ({ Last }: Row) => (Last === '' ? 'never' : `${span(Last)} ago`)],
      ['NEXT', ({ Running, Next }: Row) => (Running ? 'running' : Next && `in ${span(Next).toLowerCase()}`)],
      ['PROBLEM', 'Problem'],
    ] as const
    print(context, renderList<Row>({ columns, rows }, flags))
  },
})

/** Polls the volumes' statuses until `find` returns a result. */
export async function pollBackupStatusUntil<T>(
  context: CliContext,
  find: (statuses: readonly BackupStatusJson[]) => T | undefined,
): Promise<T> {
  const { clock, signal } = context
  for (let answeredMs = clock.monotonicMs(); ; await clock.sleep(POLL_MS, signal)) {
    const statuses = await context
      .api()
      .get('/shoal/backups')
      .catch((error: unknown) => {
        if (clock.monotonicMs() - answeredMs < OUTAGE_TIMEOUT_MS) return undefined
        throw jobFailedError(`${messageOf(error)}; the job may go on, see \`shoal volume backup-status\``)
      })
    if (statuses === undefined) continue
    answeredMs = clock.monotonicMs()
    const result = find(statuses)
    if (result !== undefined) return result
  }
}

export function jobFailedError(message: string): ShoalError {
  return new ShoalError('failed-precondition', 'backup-job-failed', message)
}

/** restic's short form of an id. */
export function shortBackupId(id: string): string {
  return id.slice(0, 8)
}
