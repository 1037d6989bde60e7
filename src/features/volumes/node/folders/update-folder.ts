import { mkdir } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import type { Readable } from 'node:stream'
import { removeTree } from '../../../../../agent/disk/remove-tree.ts'
import { ConfinedRoot } from '../../../../../agent/engine/files/confined-root.ts'
import { readSentRecord, sentRecordPath } from '../../../../../agent/engine/volume/sent-record.ts'
import { HOST_FILES } from '../../../../../agent/engine/volume/volume-files.ts'
import { outOfScope } from '../../../../api/swarm/stack-scope.ts'
import { ShoalError } from '../../../../base/errors.ts'
import { applyChanges } from './apply-changes.ts'
import { receiveChanges } from './receive-changes.ts'

export interface FolderVolume {
  /** The volume's data folder. */
  readonly data: string
  /** Runs `work` while no container can write. `assertAlone` throws once they can again. */
  readonly alone: (work: (assertAlone: () => void) => Promise<void>) => Promise<void>
  /** Flushes the file system that holds a path. */
  readonly flush: (path: string) => Promise<void>
  /** Why the sender may not change files. It may still update the record, as an unchanged folder can need. */
  readonly refusal?: string
}

/**
 * Applies an archive of changes to a volume, and then stores its record. After a crash between the two, the next
 * `shoal up` finds the files as it wants them. Calls for one volume must not overlap.
 * @throws ShoalError `files-changed`, `bad-parameter`, `out-of-scope`
 */
export async function updateFolder({ data, alone, flush, refusal }: FolderVolume, tar: Readable): Promise<void> {
  const staging = join(dirname(data), 'sending')
  await removeTree(staging)
  await mkdir(staging, 0o700)
  try {
    const { Changes: changes, Sent: sent } = await receiveChanges(tar, staging)
    if (sent.Serial !== ((await readSentRecord(HOST_FILES, data))?.Serial ?? 0) + 1)
      throw new ShoalError('conflict', 'files-changed', 'another deployment has just sent its files; try again')
    if (changes.length > 0) {
      if (refusal) throw outOfScope(refusal)
      await flush(staging)
      await alone(async assertAlone => {
        await using root = await ConfinedRoot.open(data, { writable: true })
        await applyChanges(root, changes, assertAlone)
      })
      await flush(data)
    }
    await HOST_FILES.writeJson(sentRecordPath(data), sent)
  } finally {
    await removeTree(staging)
  }
}
