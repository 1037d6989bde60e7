import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { diskUsage } from '../../../agent/engine/snapshot/disk-usage.ts'
import { TREES_FOLDER } from '../../../agent/engine/volume/volume-records.ts'
import type { OtherUsage, UsageSum } from '../../api/engine/other-usage-json.ts'
import { BLOB_FOLDER } from '../../platform/files/blob-folder.ts'
import type { Host } from '../host.ts'

/** Measures what is on this host's disk besides images, containers, volumes and build cache. */
export async function otherUsage({ engine, live }: Pick<Host, 'engine' | 'live'>): Promise<OtherUsage> {
  const { dataRoot } = live.current
  const logs = (await engine.logSizes()).filter(bytes => bytes > 0)
  const kept = await engine.keptLogs.usage()
  return {
    Logs: { Count: logs.length, Size: logs.reduce((sum, bytes) => sum + bytes, 0) },
    KeptLogs: { Count: kept.files, Size: kept.bytes },
    VolumeCopies: await usageOf(join(dataRoot, 'volumes', TREES_FOLDER), 'folders'),
    PushedImages: await usageOf(join(dataRoot, 'swarm', BLOB_FOLDER), 'files'),
  }
}

async function usageOf(folder: string, counted: 'files' | 'folders'): Promise<UsageSum> {
  const entries = await readdir(folder, { withFileTypes: true }).catch(() => [])
  const Count = entries.filter(entry => entry.isDirectory() === (counted === 'folders')).length
  return { Count, Size: Count === 0 ? 0 : await diskUsage(folder) }
}
