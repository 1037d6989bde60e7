import type { FilePacket, SentFile } from '../../../../src/api/generated/buildkit/filesync.ts'
import { FILE_SEND_RPC } from '../../../../src/api/generated/buildkit/methods.ts'
import { make } from '../../../../src/api/codec/codec.ts'
import { rpcMethod } from '../../../../src/api/codec/rpc-method.ts'
import { ShoalError } from '../../../../src/base/errors.ts'
import type { BuildClient } from './client-session.ts'
import { isRegularMode } from './go-file-mode.ts'
import { PACKET } from './receive-files.ts'

/** Tells the client which of its outputs a transfer is for. */
const OUTPUT_HEADER = 'buildkit-attachable-exporter-id'
/** Folders use the same RPC method as archives, but with different message types. */
const SEND_FILES = rpcMethod<FilePacket, FilePacket>(FILE_SEND_RPC.diffCopy.path, 'bidi', 'FilePacket', 'FilePacket')

export interface FilesToSend {
  /** A directory comes before its contents, and names are in byte order. */
  readonly stats: AsyncIterable<SentFile>
  readonly read: (path: string) => AsyncIterable<Uint8Array>
}

/** Writes files into a folder of the client, which asks for the contents of those that differ. */
export async function sendFiles(
  client: BuildClient,
  outputIndex: number,
  { stats, read }: FilesToSend,
  signal: AbortSignal,
  headers: Readonly<Record<string, string>> = {},
): Promise<void> {
  const regularPathsById = new Map<number, string>()
  const requestedIds: number[] = []
  let isOver = false
  let wake = (): void => undefined
  const packets = async function* (): AsyncIterable<FilePacket> {
    let count = 0
    for await (const stat of stats) {
      if (isRegularMode(stat.mode)) regularPathsById.set(count, stat.path)
      count++
      yield make('FilePacket', { type: PACKET.stat, stat })
    }
    yield make('FilePacket', { type: PACKET.stat })
    for (;;) {
      const id = requestedIds.shift()
      if (id !== undefined) {
        const path = regularPathsById.get(id)
        if (path === undefined)
          throw new ShoalError('invalid-argument', 'build-files-failed', `the client asked for file ${id}`)
        for await (const data of read(path)) yield make('FilePacket', { type: PACKET.data, id, data })
        yield make('FilePacket', { type: PACKET.data, id })
      } else if (isOver) {
        yield make('FilePacket', { type: PACKET.end })
        return
      } else await new Promise<void>(resolve => (wake = resolve))
    }
  }
  const metadata = { ...headers, [OUTPUT_HEADER]: String(outputIndex) }
  try {
    for await (const { type, id, data } of client.stream(SEND_FILES, packets(), { metadata, signal })) {
      if (type === PACKET.error)
        throw new ShoalError(
          'invalid-argument',
          'build-files-failed',
          `the client could not write: ${Buffer.from(data).toString()}`,
        )
      if (type === PACKET.request) requestedIds.push(id)
      if (type === PACKET.end) isOver = true
      wake()
    }
  } finally {
    isOver = true
    wake()
  }
}

/** Sends one file, such as an archive, to the client. */
export async function sendBytes(
  client: BuildClient,
  outputIndex: number,
  bytes: AsyncIterable<Uint8Array>,
  signal: AbortSignal,
): Promise<void> {
  const messages = async function* (): AsyncIterable<{ readonly data: Uint8Array }> {
    for await (const data of bytes) if (data.length > 0) yield { data }
  }
  const metadata = { [OUTPUT_HEADER]: String(outputIndex) }
  // The client sends no messages, and ends the call once it has written everything.
  for await (const _message of client.stream(FILE_SEND_RPC.diffCopy, messages(), { metadata, signal })) continue
}
