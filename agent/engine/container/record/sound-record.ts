import { hasShape, type Shape } from '../../../disk/record-shape.ts'
import { networkRefs } from '../../../network/overlay/attachable-endpoints.ts'
import { inspectContainer, summarizeContainer } from './container-json.ts'
import type { ContainerRecord } from './container-record.ts'
import { networkedContainer } from './networked-container.ts'

const RECORD: Shape = {
  id: 'string',
  name: 'string',
  created: 'string',
  imageId: 'string',
  diffIds: 'strings',
  config: 'object',
  hostConfig: 'object',
  endpoints: 'object',
  mounts: 'objects',
  state: 'object',
  restartCount: 'number',
  stoppedByUser: 'boolean',
}
const OPTIONAL: Shape = {
  otherNames: 'strings',
  sandbox: 'object',
  updating: 'object',
  hasLeftMode: 'boolean',
  appArmorProfile: 'string',
}
const STATE: Shape = {
  status: 'string',
  pid: 'number',
  exitCode: 'number',
  error: 'string',
  oomKilled: 'boolean',
  startedAt: 'string',
  finishedAt: 'string',
}
const MOUNT: Shape = { Type: 'string', Source: 'string', Destination: 'string' }
const SANDBOX: Shape = { endpoints: 'object', ports: 'object', hosts: 'string', resolvConf: 'string' }
const STATUSES: readonly string[] = ['created', 'running', 'paused', 'restarting', 'exited', 'dead', 'removing']

/** Whether a parsed value is a complete record that the API and the networks can use. */
export function isSoundRecord(value: object, id: string): value is ContainerRecord {
  const record = value as Partial<ContainerRecord>
  const present = Object.fromEntries(Object.entries(OPTIONAL).filter(([key]) => key in value))
  if (record.id !== id || !hasShape(value, { ...RECORD, ...present })) return false
  if (
    !hasShape(record.state ?? {}, STATE) ||
    !STATUSES.includes(record.state?.status ?? '') ||
    record.mounts?.every(mount => hasShape(mount, MOUNT)) !== true
  )
    return false
  if (record.sandbox !== undefined && !hasShape(record.sandbox, SANDBOX)) return false
  return isConvertible(value as ContainerRecord)
}

/**
 * Configurations are too varied to check field by field. Instead this runs the conversions that every record goes
 * through.
 */
function isConvertible(record: ContainerRecord): boolean {
  try {
    networkRefs(networkedContainer(record))
    inspectContainer(record, { directory: '', logPath: '', driver: '', graphData: {}, execIds: [], nameOf: ref => ref })
    summarizeContainer(record, '', 0)
    return true
  } catch {
    return false
  }
}
