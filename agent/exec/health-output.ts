import type { ContainerInspectResponse } from '../../src/api/engine/engine-json.ts'
import { maskSecrets, secretValues } from '../../src/api/engine/mask-secrets.ts'
import type { Task } from '../../src/api/generated/objects.ts'
import { plainOutput } from '../../src/base/text/printable.ts'
import type { TaskSecretSource } from './task-files.ts'

const OUTPUT_LENGTH_MAX = 200

/**
 * What the last health check printed, if it failed: on one line, and with the task's secrets masked, because viewers
 * and alert channels get it. Of a long output the end is kept, where tools such as curl print their error.
 */
export function failedCheckOutput(
  { State, Config }: ContainerInspectResponse,
  task: Task,
  source: TaskSecretSource,
): string | undefined {
  const { ExitCode = 0, Output } = State?.Health?.Log?.at(-1) ?? {}
  if (ExitCode === 0) return undefined
  const secretContents = (task.spec?.container?.secrets ?? []).map(
    ({ secretId }) => (source.secret(`${secretId}.${task.id}`) ?? source.secret(secretId))?.spec?.data,
  )
  const masked = maskSecrets(plainOutput(Output ?? ''), secretValues(secretContents, Config?.Env ?? []))
  const characters = Array.from(masked.replace(/ {2,}/g, ' '))
  return (characters.length > OUTPUT_LENGTH_MAX ? '…' : '') + characters.slice(-OUTPUT_LENGTH_MAX).join('') || undefined
}
