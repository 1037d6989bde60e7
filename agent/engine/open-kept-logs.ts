import { join } from 'node:path'
import { ShoalError } from '../../src/base/errors.ts'
import { readJson } from '../disk/durable-file.ts'
import { isUp, type ContainerRecord } from './container/record/container-record.ts'
import { taskLogOf } from './container/run/log-of-record.ts'
import type { LocalEngineOptions } from './local-engine.ts'
import { KeptLogs, type KeptLogSupport } from './log/kept/kept-logs.ts'
import type { EngineStores } from './open-stores.ts'

const NO_KEPT_LOGS: KeptLogSupport = {
  settings: () => ({ ageMs: 0, size: { bytes: 0 } }),
  compressor: async () => {
    throw new ShoalError('internal', 'unexpected-value', 'this engine keeps no logs')
  },
}

export async function openKeptLogs(
  { dataRoot, clock, logger, keptLogs = NO_KEPT_LOGS }: LocalEngineOptions,
  { table, tasks }: EngineStores,
): Promise<KeptLogs> {
  return KeptLogs.open({
    ...keptLogs,
    root: join(dataRoot, 'kept-logs'),
    present: () =>
      table.all().flatMap(({ id, record, state }) => {
        const log = taskLogOf(record, table.directory(id))
        return log === undefined ? [] : { ...log, isRunning: isUp(state) }
      }),
    logIn: async folder => {
      const record = await readJson<ContainerRecord>(join(folder, 'container.json'))
      return record === undefined ? undefined : taskLogOf(record, folder)
    },
    clock,
    logger,
    tasks,
  })
}
