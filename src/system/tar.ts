import { Readable } from 'node:stream'
import { extract, pack, type Extract, type Header, type Pack } from 'tar-stream'

export type TarHeader = Header
/** An entry to write. The type defaults to a file. */
export type NewEntry = Partial<Header> & { readonly name: string }

/** Adds entries to an archive, one at a time. Each call waits for the archive's reader. */
export interface TarWriter {
  add(header: NewEntry, data?: string | Uint8Array): Promise<void>
  /** Fails unless `contents` has `header.size` bytes. */
  addStream(header: NewEntry & { readonly size: number }, contents: Readable): Promise<void>
}

/** The archive that `fill` writes. An error of `fill` reaches the reader when it reads. */
export function packTar(fill: (tar: TarWriter) => Promise<void>): Readable {
  return Readable.from(startPacking(fill) as AsyncIterable<Uint8Array>, { objectMode: false })
}

/** As `packTar`, as the source of a `pipeline()`, which stops `fill` as soon as the destination fails. */
export function startPacking(fill: (tar: TarWriter) => Promise<void>): Pack {
  const tar = pack()
  fill(writerOf(tar)).then(
    () => tar.finalize(),
    (error: unknown) => void tar.destroy(error as Error),
  )
  return tar
}

/** A stream that takes an archive and iterates over its entries. Each must be read or resumed before the next. */
export function createTarParser(filenameEncoding: 'utf-8' | 'latin1' = 'utf-8'): Extract {
  return extract({ filenameEncoding } as Parameters<typeof extract>[0])
}

function writerOf(tar: Pack): TarWriter {
  return {
    add: (header, data = '') =>
      new Promise((resolve, reject) => {
        const bytes = typeof data === 'string' ? data : Buffer.from(data.buffer, data.byteOffset, data.byteLength)
        // A reader that goes away destroys the archive together with this entry.
        tar.entry(header, bytes, error => (error ? reject(error) : resolve())).on('error', reject)
      }),
    addStream: (header, contents) =>
      new Promise((resolve, reject) => {
        const entry = tar.entry(header, error => (error ? reject(error) : resolve()))
        entry.on('error', reject)
        entry.on('close', () => contents.destroy())
        contents.on('error', reject).pipe(entry)
      }),
  }
}
