/** The record of what `shoal up` has sent to a volume. It lies next to the data, where containers cannot see it. */
import { dirname, join } from 'node:path'
import type { SentFiles } from '../../../src/api/engine/sent-files.ts'
import type { VolumeFiles } from './volume-files.ts'

/** @param data the volume's data folder */
export function sentRecordPath(data: string): string {
  return join(dirname(data), 'sent.json')
}

export function readSentRecord(files: Pick<VolumeFiles, 'readJson'>, data: string): Promise<SentFiles | undefined> {
  return files.readJson<SentFiles>(sentRecordPath(data))
}

/** Whether the volume has the owner and mode of a project's folder, and so counts as filled even without files. */
export async function hasFolderOwner(files: Pick<VolumeFiles, 'readJson'>, data: string): Promise<boolean> {
  const sent = await readSentRecord(files, data).catch(() => undefined)
  return sent?.Files.some(({ Path }) => Path === '') === true
}
