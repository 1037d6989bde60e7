/** Carries the records of what `shoal up` has sent through a backup, as the files `/.sent-files/VOLUME`. */
import { mkdir, mkdtemp, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { HOST_FILES } from '../../../../../agent/engine/volume/volume-files.ts'
import type { SentFiles } from '../../../../api/engine/sent-files.ts'

/** No volume's name begins with a dot. */
export const SENT_RECORDS_FOLDER = '.sent-files'

/** By the name of the volume in the backup. */
export type SentRecords = ReadonlyMap<string, SentFiles>

/** A temporary folder that restic reads or fills. */
export class SentRecordsFolder implements AsyncDisposable {
  readonly path: string

  private constructor(path: string) {
    this.path = path
  }

  static async create(parent: string, records: SentRecords = new Map()): Promise<SentRecordsFolder> {
    await mkdir(parent, { recursive: true, mode: 0o700 })
    const folder = new SentRecordsFolder(await mkdtemp(join(parent, 'sent-')))
    for (const [name, sent] of records) await HOST_FILES.writeJson(join(folder.path, name), sent)
    return folder
  }

  read(names: Iterable<string>): Promise<SentRecords> {
    return readSentRecords(names, name => HOST_FILES.readJson<SentFiles>(join(this.path, name)))
  }

  [Symbol.asyncDispose](): Promise<void> {
    return rm(this.path, { recursive: true, force: true })
  }
}

/** Leaves out a damaged record, which must not cost a volume its backup or restore. `up` then asks for `--send`. */
export async function readSentRecords(
  names: Iterable<string>,
  read: (name: string) => Promise<SentFiles | undefined>,
): Promise<SentRecords> {
  const records = new Map<string, SentFiles>()
  for (const name of names) {
    const sent = await read(name).catch(() => undefined)
    if (sent !== undefined) records.set(name, sent)
  }
  return records
}
