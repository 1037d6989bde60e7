import { join } from 'node:path'
import { invalidLogOption } from '../../log/invalid-log-option.ts'
import { loggedTask, type TaskLog } from '../../log/kept/task-log.ts'
import { planLog, type LogPlan } from '../../log/log-plan.ts'
import type { LoggedContainer } from '../../log/log-tag.ts'
import { readOptionFile } from '../../log/log-tls.ts'
import type { ContainerRecord } from '../record/container-record.ts'

export function logPath({ id, hostConfig }: ContainerRecord, folder: string): string {
  const isJsonFile = (hostConfig.LogConfig?.Type ?? 'json-file') === 'json-file'
  return join(folder, isJsonFile ? `${id}-json.log` : 'container.log')
}

/** Undefined unless the container belongs to a service, and `docker logs` can read its log. */
export function taskLogOf(record: ContainerRecord, folder: string): TaskLog | undefined {
  const task = loggedTask(record.config.Labels ?? {})
  if (task === undefined) return undefined
  const plan = validPlan(record)
  if (plan?.file === undefined || !plan.isReadable) return undefined
  const files = { path: logPath(record, folder), filesMax: plan.file.filesMax, isJson: plan.isJson }
  return { container: record.id, task, files, tty: record.config.Tty === true }
}

/** The text of the file that is mounted at `target`. @throws `invalid-log-option` */
export function readSecret({ hostConfig }: ContainerRecord, target: string): string {
  const source = hostConfig.Mounts?.find(({ Type, Target }) => Type === 'bind' && Target === target)?.Source
  if (typeof source !== 'string')
    throw invalidLogOption(`otlp-headers-secret: the container has no secret at ${target}; add it with --secret`)
  return readOptionFile(source, 'otlp-headers-secret').toString()
}

/**
 * The container's parsed log driver and options; undefined if they are invalid, which its start has already reported.
 */
export function validPlan(record: ContainerRecord): LogPlan | undefined {
  try {
    // planned() only collects the arguments from the record; planLog() parses them.
    return planLog(...planned(record))
  } catch {
    return undefined
  }
}

/** The container's log driver, log options and metadata, as the arguments of planLog(). */
export function planned({ hostConfig, ...record }: ContainerRecord): Parameters<typeof planLog> {
  const { Type: type, Config } = hostConfig.LogConfig ?? {}
  return [type ?? 'json-file', Config ?? {}, loggedContainerOf(record)]
}

function loggedContainerOf({
  id,
  name,
  created,
  imageId,
  config,
}: Pick<ContainerRecord, 'id' | 'name' | 'created' | 'imageId' | 'config'>): LoggedContainer {
  return {
    id,
    name,
    created,
    imageId,
    imageName: config.Image ?? '',
    command: [...(config.Entrypoint ?? []), ...(config.Cmd ?? [])],
    labels: config.Labels ?? {},
    env: config.Env ?? [],
  }
}
