import type { WriteContentRequest } from '../../../../src/api/generated/buildkit/content.ts'
import { CONTENT_RPC } from '../../../../src/api/generated/buildkit/methods.ts'
import { make } from '../../../../src/api/codec/codec.ts'
import { ShoalError } from '../../../../src/base/errors.ts'
import type { Blob } from '../../export/layer-blobs.ts'
import type { BuildClient } from './client-session.ts'

/** Tells the client which of its stores is meant. */
const STORE_HEADER = 'buildkit-attachable-store-id'
const WRITE = 1
const COMMIT = 2

/** A store of blobs that a client has in a folder, such as that of `--cache-to type=local`. */
export class ClientStore {
  readonly #client: BuildClient
  readonly #options: { readonly metadata: Readonly<Record<string, string>>; readonly signal: AbortSignal }

  constructor(client: BuildClient, id: string, signal: AbortSignal) {
    this.#client = client
    this.#options = { metadata: { [STORE_HEADER]: id }, signal }
  }

  async *read(digest: string): AsyncIterable<Uint8Array> {
    const request = async function* () {
      yield { digest, offset: 0, size: 0 }
    }
    for await (const { data } of this.#client.stream(CONTENT_RPC.read, request(), this.#options)) yield data
  }

  async readSmall(digest: string, bytesMax: number): Promise<Buffer> {
    const pieces: Uint8Array[] = []
    let bytes = 0
    for await (const piece of this.read(digest)) {
      bytes += piece.length
      if (bytes > bytesMax)
        throw new ShoalError('invalid-argument', 'malformed-image', `${digest} has more than ${bytesMax} bytes`)
      pieces.push(piece)
    }
    return Buffer.concat(pieces)
  }

  /** Writes a blob, unless the store has it. */
  async write({ descriptor: { digest, size }, read }: Blob): Promise<void> {
    const about = { ref: `shoal-${digest}`, total: size, expected: digest }
    const requests = async function* (): AsyncIterable<WriteContentRequest> {
      let offset = 0
      for await (const data of read()) {
        yield make('WriteContentRequest', { ...about, action: WRITE, offset, data })
        offset += data.length
      }
      yield make('WriteContentRequest', { ...about, action: COMMIT, offset })
    }
    try {
      for await (const _answer of this.#client.stream(CONTENT_RPC.write, requests(), this.#options)) continue
    } catch (error) {
      if (!(error instanceof ShoalError) || !error.message.includes('already exists')) throw error
    }
  }
}
