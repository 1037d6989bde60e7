import { poll } from '../../../base/async/poll.ts'
import { messageOf, ShoalError } from '../../../base/errors.ts'
import { printableLine } from '../../../base/text/printable.ts'
import { print, printError, type CliContext } from '../../../cli/cli-context.ts'
import { LiveLines } from '../../../cli/output/live-lines.ts'
import { BACKUPS_PATH, type BackupOrderJson, type BackupRunJson } from '../model.ts'

const POLL_MS = 400
/** How long failed requests are retried. A run survives an election and a daemon's restart. */
const OUTAGE_TIMEOUT_MS = 120_000

type Verb = 'create' | 'test' | 'restore'

/** Starts a run, and prints its progress until it ends. @throws ShoalError `cluster-backup-failed` */
export async function followRun(context: CliContext, verb: Verb, order: BackupOrderJson): Promise<BackupRunJson> {
  const { ID } = await context.api().post(`${BACKUPS_PATH}/${verb}`, order)
  try {
    return await printRun(context, ID, verb === 'restore' || order.BeforeDeployment === true)
  } finally {
    const stack = order.Stack ? `${verb === 'restore' ? ' --stack' : ''} ${order.Stack}` : ''
    if (context.signal.aborted)
      printError(
        context,
        `The cluster goes on with the ${actionOf(verb)}. To end it: shoal backup ${verb} --cancel${stack}`,
      )
  }
}

/**
 * Cancels the open runs of one kind, and waits until they have ended.
 * @param stack absent for those of all stacks and of the whole cluster
 * @throws ShoalError `cluster-backup-failed` if there is none
 */
export async function cancelRuns(context: CliContext, verb: Verb, stack: string | undefined): Promise<void> {
  const action = actionOf(verb)
  const { Runs, Running } = await context.api().get(BACKUPS_PATH)
  if (Runs === undefined && Running !== undefined) throw runFailed('this daemon is too old to cancel a run: upgrade it')
  const runs = (Runs ?? []).filter(({ Action, Stack }) => Action === action && Stack === (stack ?? Stack))
  if (runs.length === 0)
    throw runFailed(`no ${action} ${stack ? `of ${stack} ` : ''}is running; see "shoal backup status"`)
  for (const { ID } of runs) await context.api().delete(`${BACKUPS_PATH}/runs/${ID}`)
  for (const { ID, Stack } of runs) {
    const ended = async (): Promise<BackupRunJson | false> => {
      const run = await context.api().get(`${BACKUPS_PATH}/runs/${ID}`)
      return run.Ended && run
    }
    const run = await poll(ended, { clock: context.clock, intervalMs: POLL_MS, signal: context.signal })
    print(context, printableLine(`${Stack || 'Cluster'}: ${run?.Error || `the ${action} had already succeeded`}`))
  }
}

function actionOf(verb: Verb): BackupRunJson['Action'] {
  return verb === 'create' ? 'backup' : verb
}

/** @param isAwaited something else waits for the run, so its progress is also printed into a log */
async function printRun(context: CliContext, ID: string, isAwaited: boolean): Promise<BackupRunJson> {
  const { clock, signal } = context
  const progress = new LiveLines({ stdout: context.stderr }, context.stderr.isTTY !== true && !isAwaited)
  let printed = 0
  let answeredMs = clock.monotonicMs()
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
