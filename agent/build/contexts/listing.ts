import type { Hash } from 'node:crypto'
import { join } from 'node:path'
import type {
  ClientFolder,
  FileContents,
  FileSelection,
  FileTransfer,
  Shards,
} from '../../../src/api/engine/client-folders.ts'
import { createSha256, sha256Hex } from '../../../src/system/sha256.ts'
import { checkContextBytes, contextTooLarge } from '../build-context.ts'
import { comparePaths, statOf, type ListedFile } from './listed-file.ts'
import { RecordFile } from './record-file.ts'

const FILES_MAX = 1_000_000

/**
 * A file in the client's listing. `part` is the index of the parallel transfer that listed it, and `id` requests its
 * contents from that transfer.
 */
export interface OfferedFile extends ListedFile {
  readonly part: number
  readonly id: number
}

interface Part {
  readonly messages: RecordFile
  readonly hash: Hash
  readonly transfer: FileTransfer
}

/** The position of one part while the parts are merged. */
interface MergeCursor {
  file: OfferedFile
  readonly rest: Iterator<OfferedFile, undefined>
}

/**
 * A client's file listing for one build, spooled to disk. It arrives in parallel parts: one for each shard (a group of
 * directories), and one for the other files.
 */
export class Listing implements Disposable {
  readonly #parts: readonly Part[]
  #files = 0
  #bytes = 0

  /** Starts all transfers. @param directory where the lists are spooled */
  constructor({ selection, sender }: Pick<ClientFolder, 'selection' | 'sender'>, shards: Shards, directory: string) {
    const { excludes } = selection
    const selections: readonly FileSelection[] = [
      { ...selection, excludes: [...excludes, ...shards.flat()] },
      ...shards.map(includes => ({ includes, excludes, paths: [] })),
    ]
    this.#parts = selections.map((each, index) => {
      const hash = createSha256()
      const messages = new RecordFile(join(directory, `listing-${index}`), bytes => hash.update(bytes))
      const transfer = sender(each, message => {
        if (++this.#files > FILES_MAX) throw contextTooLarge(`has more than ${FILES_MAX} files`)
        checkContextBytes((this.#bytes += message.length))
        messages.append(message)
      })
      return { messages, hash, transfer }
    })
  }

  [Symbol.dispose](): void {
    for (const { transfer, messages } of this.#parts) {
      transfer[Symbol.dispose]()
      messages[Symbol.dispose]()
    }
  }

  /** Waits for all lists. @returns their digest @throws `context-too-large`, `build-files-failed` */
  async complete(): Promise<string> {
    await Promise.all(this.#parts.map(({ transfer }) => transfer.listed))
    return sha256Hex(this.#parts.map(({ hash, messages }) => hash.update(messages.tail).digest('hex')).join())
  }

  requestContents({ part, id }: Pick<OfferedFile, 'part' | 'id'>, bytesMax: number): FileContents {
    const transfer = this.#parts[part]?.transfer
    if (transfer === undefined) throw new RangeError(`a listing has no part ${part}`)
    return transfer.requestContents(id, bytesMax)
  }

  /** Merges all parts into one sorted list. Parent directories that several parts list appear only once. */
  *files(): Iterable<OfferedFile> {
    const cursors = this.#parts.flatMap(({ messages }, part): MergeCursor[] => {
      const rest = filesOf(messages, part)
      const file = rest.next().value
      return file === undefined ? [] : [{ file, rest }]
    })
    const compare = (a: MergeCursor, b: MergeCursor): number => comparePaths(a.file.stat.path, b.file.stat.path)
    cursors.sort(compare)
    let last: OfferedFile | undefined
    for (let cursor = cursors[0]; cursor !== undefined; cursor = cursors[0]) {
      if (cursor.file.stat.path !== last?.stat.path) yield (last = cursor.file)
      const file = cursor.rest.next().value
      if (file === undefined) cursors.shift()
      else {
        cursor.file = file
        if (cursors[1] !== undefined && compare(cursor, cursors[1]) > 0) cursors.sort(compare)
      }
    }
  }
}

function* filesOf(messages: RecordFile, part: number): Generator<OfferedFile, undefined> {
  let id = 0
  for (const message of messages.records()) yield { stat: statOf(message), message, part, id: id++ }
}
