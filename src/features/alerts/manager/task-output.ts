/** What a message may quote of a failed task. */
import { decode, make } from '../../../api/codec/codec.ts'
import type { AlertNews } from '../../../api/generated/alerts.ts'
import { maskSecrets, secretValues } from '../../../api/swarm/mask-secrets.ts'
import type { Task } from '../../../api/generated/objects.ts'
import { plainOutput } from '../../../base/text/printable.ts'
import type { FeatureParts } from '../../../../manager/feature/feature.ts'
import type { StoreView } from '../../../../manager/store/object-store.ts'

const LOG_LINES_MAX = 10
const LINE_LENGTH_MAX = 300
/** A message does not wait longer for a node. */
const LOG_TIMEOUT_MS = 3_000

type Parts = Pick<FeatureParts, 'store' | 'clock' | 'logger' | 'readLogs'>

/** Masks the task's secrets in the cause, and adds its last log lines if they are wanted. */
export async function withTaskOutput(
  parts: Parts,
  news: AlertNews,
  wantsLogs: boolean,
  signal: AbortSignal,
): Promise<AlertNews> {
  const { trouble } = news
  // Ends, and most lines of a digest, quote nothing.
  if (trouble === undefined || trouble.cause === '' || news.change === 'resolved') return news
  const view = parts.store.view()
  const task = view.get('task', trouble.taskId)
  const secrets = task === undefined ? [] : secretsOf(view, task)
  const lines = task !== undefined && wantsLogs ? await lastLines(parts, task.id, signal) : []
  return {
    ...news,
    trouble: { ...trouble, cause: maskSecrets(trouble.cause, secrets) },
    // Masked before they are cut, which could leave the start of a secret.
    logLines: lines.map(line => maskSecrets(plainOutput(line), secrets).slice(0, LINE_LENGTH_MAX)),
  }
}

function secretsOf(view: StoreView, { spec }: Task): readonly string[] {
  const { secrets = [], env = [] } = spec?.container ?? {}
  return secretValues(
    secrets.map(({ secretId }) => view.get('secret', secretId)?.spec?.data),
    env,
  )
}

async function lastLines({ readLogs, clock, logger }: Parts, taskId: string, signal: AbortSignal): Promise<string[]> {
  const lines: string[] = []
  const timeout = new AbortController()
  const timer = clock.after(LOG_TIMEOUT_MS, () => timeout.abort())
  const request = make('SubscribeLogsRequest', {
    selector: { taskIds: [taskId] },
    options: { streams: ['stdout', 'stderr'], tail: LOG_LINES_MAX },
  })
  try {
    for await (const batch of readLogs?.(request, AbortSignal.any([signal, timeout.signal])) ?? [])
      for (const { data } of decode('SubscribeLogsMessage', batch).messages) lines.push(new TextDecoder().decode(data))
  } catch (err) {
    signal.throwIfAborted()
    logger.info('an alert goes without log lines', { task: taskId, err })
  } finally {
    timer.cancel()
  }
  return lines.slice(-LOG_LINES_MAX)
}
