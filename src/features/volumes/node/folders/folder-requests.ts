/** Answers the requests of `shoal up` about the volume of a project's folder, on the node that holds it. */
import { drain } from '../../../../../agent/engine/container/container-files.ts'
import { ConfinedRoot } from '../../../../../agent/engine/files/confined-root.ts'
import { readSentRecord } from '../../../../../agent/engine/volume/sent-record.ts'
import { HOST_FILES } from '../../../../../agent/engine/volume/volume-files.ts'
import type { FoundFile } from '../../../../api/engine/sent-files.ts'
import { ShoalError } from '../../../../base/errors.ts'
import { object, STRINGS } from '../../../../http/json/shape.ts'
import type { ApiRequest } from '../../../../http/server/api-request.ts'
import { empty, json, type Reply } from '../../../../http/server/reply.ts'
import { isPlainLocalVolume } from '../local-data.ts'
import { findFile, listFiles } from './find-files.ts'
import { updateFolder } from './update-folder.ts'
import { whileFrozen, type FolderHost } from './while-frozen.ts'

const FILES_BODY = object({ Paths: STRINGS, Below: STRINGS })

export async function getSent(host: FolderHost, name: string): Promise<Reply> {
  return json({ Sent: await readSentRecord(HOST_FILES, await dataFolder(host, name)) })
}

export async function findFiles(host: FolderHost, name: string, request: ApiRequest): Promise<Reply> {
  const { Paths = [], Below } = await request.json<Partial<Record<'Paths' | 'Below', readonly string[]>>>(FILES_BODY)
  await using root = await ConfinedRoot.open(await dataFolder(host, name), { writable: false })
  const files: FoundFile[] = []
  for (const path of Paths) {
    request.signal.throwIfAborted()
    files.push(await findFile(root, path))
  }
  if (Below === undefined) return json({ Files: files })
  const { CreatedAt = '' } = await host.engine.volumes.inspect(name)
  return json({ Files: files, Listing: { ...(await listFiles(root, Below, request.signal)), CreatedAt } })
}

export async function putSent(host: FolderHost, name: string, { body }: ApiRequest, refusal: string): Promise<Reply> {
  try {
    const data = await dataFolder(host, name)
    const flush = (path: string): Promise<void> => host.kernel.mounts.sync(path)
    await host.updateLocks.run(name, () =>
      updateFolder({ data, flush, alone: work => whileFrozen(host, name, work), refusal }, body),
    )
    return empty(204)
  } catch (error) {
    await drain(body)
    throw error
  }
}

/** @throws ShoalError `no-such-volume`, `volume-not-usable` */
async function dataFolder({ engine }: FolderHost, name: string): Promise<string> {
  const record = engine.volumeIndex.find(name)
  if (record !== undefined && !isPlainLocalVolume(record))
    throw new ShoalError('conflict', 'volume-not-usable', `volume ${name} has a driver or options`)
  return (await engine.volumes.inspect(name)).Mountpoint ?? ''
}
