import { messageOf, ShoalError } from '../../../base/errors.ts'
import { printableLine } from '../../../base/text/printable.ts'
import { print, type CliContext } from '../../../cli/cli-context.ts'
import { LiveLines } from '../../../cli/output/live-lines.ts'
import { BACKUPS_PATH, type BackupOrderJson, type BackupRunJson } from '../model.ts'

const POLL_MS = 400
/** How long failed requests are retried. A run survives an election and a daemon's restart. */
const OUTAGE_TIMEOUT_MS = 120_000

/** Starts a run, and prints its progress until it ends. @throws ShoalError `cluster-backup-failed` */
export async function followRun(
  context: CliContext,
  verb: 'create' | 'test' | 'restore',
  order: BackupOrderJson,
): Promise<BackupRunJson> {
  const { clock, signal } = context
  const { ID } = await context.api().post(`${BACKUPS_PATH}/${verb}`, order)
  const progress = new LiveLines({ stdout: context.stderr }, context.stderr.isTTY !== true && verb !== 'restore')
  let [printed, answeredMs] = [0, clock.monotonicMs()]
  for (; ; await clock.sleep(POLL_MS, signal)) {
    const run = await context
      .api()
      .get(`${BACKUPS_PATH}/runs/${ID}`)
      .catch((error: unknown) => {
        if (clock.monotonicMs() - answeredMs < OUTAGE_TIMEOUT_MS) return undefined
        throw runFailed(`${messageOf(error)}; the cluster may go on with it, see "shoal backup status"`)
      })
    if (run === undefined) continue
    answeredMs = clock.monotonicMs()
    if (context.stderr.isTTY === true && (run.Lines.length > printed || run.Ended)) progress.show([])
    for (const line of run.Lines.slice(printed)) print(context, printableLine(line))
    printed = run.Lines.length
    if (run.Error !== '') throw runFailed(run.Error)
    if (run.Ended) return run
    progress.show([run.Progress])
  }
}

export function runFailed(message: string): ShoalError {
  return new ShoalError('failed-precondition', 'cluster-backup-failed', message)
}
