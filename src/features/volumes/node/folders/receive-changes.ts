/** Unpacks an archive of changes into a staging folder, before any container is frozen. */
import { createReadStream, createWriteStream } from 'node:fs'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { CHANGES_ENTRY, FOLDER, LINK, type FileChange, type FolderChanges } from '../../../../api/engine/sent-files.ts'
import { ShoalError } from '../../../../base/errors.ts'
import { parseJson } from '../../../../http/json/parse-json.ts'
import { list, object, shaped, STRING_MAP, type ShapeOf } from '../../../../http/json/shape.ts'
import { readText } from '../../../../http/server/json-body.ts'
import { sha256OfStream } from '../../../../system/sha256.ts'
import { createTarParser } from '../../../../system/tar.ts'

/** Room for the record and the changes of the largest folder that `shoal up` sends. */
const CHANGES_BYTES_MAX = 24 * 2 ** 20
const STATE = { Content: 'string', Mode: 'integer', Uid: 'integer', Gid: 'integer' } as const
const CHANGES: ShapeOf<FolderChanges> = object({
  Changes: list(
    object({
      Path: 'string',
      Before: object({ Content: 'string', Entries: 'integer' }),
      After: object(STATE),
      IsMounted: 'boolean',
    }),
  ),
  Sent: object({
    Serial: 'integer',
    Files: list(object({ ...STATE, Path: 'string', Origin: 'string' })),
    Versions: STRING_MAP,
  }),
})

export interface StagedChange extends FileChange {
  /** The new file in the staging folder; absent unless the change writes a regular file. */
  readonly staged?: string
}

/** @throws ShoalError `bad-parameter`; `files-changed` if a file is not the one that its change describes */
export async function receiveChanges(
  tar: Readable,
  staging: string,
): Promise<FolderChanges & { readonly Changes: readonly StagedChange[] }> {
  const entries = createTarParser()
  const feeding = pipeline(tar, entries)
  // An error of the stream also ends the loop.
  feeding.catch(() => undefined)
  let described: FolderChanges | undefined
  const digests = new Map<string, string>()
  for await (const entry of entries) {
    const { name } = entry.header
    const body = Readable.from(entry as AsyncIterable<Uint8Array>)
    if (name === CHANGES_ENTRY) described = parseChanges(await readText(body, CHANGES_BYTES_MAX))
    else if (/^\d{1,9}$/.test(name)) {
      await pipeline(body, createWriteStream(join(staging, name), { mode: 0o600 }))
      digests.set(name, await sha256OfStream(createReadStream(join(staging, name))))
    } else throw badArchive(`has the unknown entry ${JSON.stringify(name)}`)
  }
  await feeding
  if (described === undefined) throw badArchive(`has no ${CHANGES_ENTRY}`)
  const stage = (change: FileChange, at: number): StagedChange => {
    const { Content = FOLDER } = change.After ?? {}
    if (Content === FOLDER || Content.startsWith(LINK)) return change
    if (digests.get(String(at)) === Content) return { ...change, staged: join(staging, String(at)) }
    throw new ShoalError('conflict', 'files-changed', `${change.Path} changed while it was sent; try again`)
  }
  return { ...described, Changes: described.Changes.map(stage) }
}

function parseChanges(text: string): FolderChanges {
  const { Changes, Sent } = (shaped(CHANGES, parseJson(text)) ?? {}) as Partial<FolderChanges>
  if (Changes === undefined || Sent?.Files === undefined || !Object.hasOwn(Sent, 'Versions'))
    throw badArchive('lacks Changes or Sent')
  for (const { Path, Before, After } of Changes as readonly Partial<FileChange>[]) {
    const isComplete = After === undefined || Object.keys(STATE).every(key => key in After)
    const isInside = Path?.split('/').every(name => !['', '.', '..'].includes(name) && !name.includes('\0'))
    if (Before === undefined || !isComplete || !(Path === '' ? After?.Content === FOLDER : isInside))
      throw badArchive(`has a malformed change of ${JSON.stringify(Path)}`)
  }
  return { Changes, Sent }
}

function badArchive(what: string): ShoalError {
  return new ShoalError('invalid-argument', 'bad-parameter', `the archive of changes ${what}`)
}
