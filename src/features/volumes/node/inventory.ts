import type { VolumeInventory } from '../../../api/generated/volumes.ts'
import { expiryOf } from '../../../../agent/engine/volume/kept-volumes.ts'
import type { VolumeRecord } from '../../../../agent/engine/volume/volume-records.ts'
import type { OwnerMarks } from './owner-marks.ts'
import { dataFolderOf } from './set-aside.ts'
import type { VolumeHost } from './volume-host.ts'

/** Bounds the report to the leader. Further volumes are still sticky once a task has used them. */
const INVENTORY_MAX = 5_000

export function isPlain({ driver, options }: VolumeRecord): boolean {
  return driver === undefined && Object.keys(options ?? {}).length === 0
}

/** What the leader needs to know of this node's named volumes, to send tasks to their data. */
export async function takeInventory(host: VolumeHost, marks: OwnerMarks): Promise<VolumeInventory> {
  const named = host.engine.volumeIndex.all().filter(({ anonymous }) => !anonymous)
  const ids = new Map(marks.entries().map(([name, mark]) => [name, mark.isBlank === true ? undefined : mark.id]))
  const listed = named.toSorted((a, b) => Number(ids.has(b.name)) - Number(ids.has(a.name))).slice(0, INVENTORY_MAX)
  const hasData = (name: string): boolean =>
    (!ids.has(name) || ids.get(name) !== undefined) && host.files.exists(dataFolderOf(host, name))
  const plain = listed.filter(record => isPlain(record) && hasData(record.name))
  const unmarked = plain.filter(({ name }) => !ids.has(name))
  const empty: string[] = []
  for (const { name } of unmarked) if (await isVolumeEmpty(host, name)) empty.push(name)
  const setAside = unmarked.flatMap(record => {
    const atMs = expiryOf(record)
    return atMs === undefined ? [] : [[record.name, atMs === Infinity ? 0 : atMs] as const]
  })
  return {
    plain: plain.map(({ name }) => name),
    foreign: listed.filter(record => !isPlain(record)).map(({ name }) => name),
    empty,
    marks: Object.fromEntries(plain.flatMap(({ name }) => (ids.has(name) ? [[name, ids.get(name) ?? '']] : []))),
    setAside: Object.fromEntries(setAside),
  }
}

/** Whether a volume that was reported as empty has files now. No event tells of that. */
export async function hasFilled(host: VolumeHost, { empty }: VolumeInventory): Promise<boolean> {
  for (const name of empty) if (!(await isVolumeEmpty(host, name))) return true
  return false
}

/** A folder that cannot be read may hold data. */
async function isVolumeEmpty(host: VolumeHost, name: string): Promise<boolean> {
  return host.files.isEmpty(dataFolderOf(host, name)).catch(() => false)
}
