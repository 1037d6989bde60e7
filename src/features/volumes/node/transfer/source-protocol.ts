import type { Duplex } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import type { SentFiles } from '../../../../api/engine/sent-files.ts'
import type { Clock } from '../../../../base/clock.ts'
import { messageOf } from '../../../../base/errors.ts'
import { pipeBothWays } from './rsync.ts'
import {
  FreezeExpiredError,
  transferFailedError,
  type FileScanQuery,
  type TransferSource,
  type VolumeStats,
} from './source.ts'

/**
 * The wire protocol for calling a Source on another node. Each call uses a new connection: one line of JSON each way,
 * optionally followed by a list that ends with an extra NUL, or by rsync's protocol.
 */

/** Room for the record of a folder's sent files. */
const LINE_BYTES_MAX = 24 * 2 ** 20
const UNKNOWN_CALL = 'the source does not know the call'

type SourceRequest =
  | { readonly op: 'describe' | 'stamp' | 'before' | 'release' }
  | { readonly op: 'hold'; readonly sinceMs: number }
  | { readonly op: 'sent'; readonly volumeId: string }
  | { readonly op: 'survey'; readonly volumeId: string; readonly query: FileScanQuery }
  | { readonly op: 'rsync'; readonly volumeId: string; readonly password: string }

interface CallResponse {
  readonly result?: unknown
  readonly error?: string
  readonly isFreezeExpired?: boolean
}

/** Serves one call from the receiving node. */
export async function serveCall(source: TransferSource, connection: Duplex, clock: Clock): Promise<void> {
  const send = (answer: CallResponse): boolean => connection.write(`${JSON.stringify(answer)}\n`)
  try {
    const call = await readJsonLine<SourceRequest>(connection)
    if (call.op === 'rsync') {
      const daemon = await source.rsync(call.volumeId, String(call.password))
      send({})
      return pipeBothWays(connection, daemon, clock)
    }
    if (call.op === 'survey') {
      const list = await source.survey(call.volumeId, call.query)
      send({})
      return await pipeline(withFinalNul(list), connection.resume()).catch(() => void connection.destroy())
    }
    if (call.op === 'hold') await source.hold(Number(call.sinceMs)).then(() => send({}))
    else if (call.op === 'sent') send({ result: await source.sent(call.volumeId) })
    else if (['describe', 'stamp', 'before', 'release'].includes(call.op)) send({ result: await source[call.op]() })
    else send({ error: `${UNKNOWN_CALL} ${call.op}: upgrade it` })
  } catch (error) {
    send({ error: messageOf(error), isFreezeExpired: error instanceof FreezeExpiredError })
  }
  connection.end().resume()
}

export class RemoteSource implements TransferSource {
  readonly #connect: () => Promise<Duplex>

  constructor(connect: () => Promise<Duplex>) {
    this.#connect = connect
  }

  describe(): Promise<Readonly<Record<string, VolumeStats>>> {
    return this.#call({ op: 'describe' })
  }
  sent(volumeId: string): Promise<SentFiles | undefined> {
    return this.#call<SentFiles | undefined>({ op: 'sent', volumeId }).catch((error: unknown) => {
      // Nodes before 0.5.0 keep no such record.
      if (messageOf(error).startsWith(UNKNOWN_CALL)) return undefined
      throw error
    })
  }
  stamp(): Promise<number> {
    return this.#call({ op: 'stamp' })
  }
  before(): Promise<boolean> {
    return this.#call({ op: 'before' })
  }
  hold(sinceMs: number): Promise<void> {
    return this.#call({ op: 'hold', sinceMs })
  }
  release(): Promise<number> {
    return this.#call({ op: 'release' })
  }

  async survey(volumeId: string, query: FileScanQuery): Promise<AsyncIterable<Uint8Array>> {
    return untilTerminator((await this.#open({ op: 'survey', volumeId, query })).connection)
  }

  async rsync(volumeId: string, password: string): Promise<Duplex> {
    return (await this.#open({ op: 'rsync', volumeId, password })).connection
  }

  async #call<T>(call: SourceRequest): Promise<T> {
    const { connection, result } = await this.#open(call)
    connection.destroy()
    return result as T
  }

  async #open(call: SourceRequest): Promise<{ readonly connection: Duplex; readonly result: unknown }> {
    const connection = await this.#connect()
    try {
      connection.write(`${JSON.stringify(call)}\n`)
      const { result, error, isFreezeExpired } = await readJsonLine<CallResponse>(connection)
      if (error === undefined) return { connection, result }
      // Nodes before 0.4.0 send only the message.
      throw (isFreezeExpired ?? error.includes('freeze')) ? new FreezeExpiredError(error) : transferFailedError(error)
    } catch (error) {
      connection.destroy()
      throw error
    }
  }
}

async function* withFinalNul(list: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
  yield* list
  yield Buffer.of(0)
}

/** Yields a list up to its final NUL. Throws if the connection ends first, so that truncation is not overlooked. */
async function* untilTerminator(connection: Duplex): AsyncIterable<Uint8Array> {
  let previous = 0
  for await (const chunk of connection as AsyncIterable<Buffer>) {
    if (chunk.at(-1) === 0 && (chunk.at(-2) ?? previous) === 0) {
      yield chunk.subarray(0, -1)
      return
    }
    previous = chunk.at(-1) ?? previous
    yield chunk
  }
  throw connectionBrokenError()
}

/** Reads a line, and leaves the connection paused with what follows it. */
function readJsonLine<T>(connection: Duplex): Promise<T> {
  return new Promise<string>((resolve, reject) => {
    let bytes = Buffer.alloc(0)
    const onClose = (): void => reject(connectionBrokenError())
    const onData = (chunk: Buffer): void => {
      bytes = Buffer.concat([bytes, chunk])
      const end = bytes.indexOf('\n')
      if (end < 0 && bytes.length > LINE_BYTES_MAX) connection.destroy()
      if (end < 0) return
      connection.pause().off('data', onData).off('close', onClose).off('end', onClose)
      if (end + 1 < bytes.length) connection.unshift(bytes.subarray(end + 1))
      resolve(bytes.toString('utf8', 0, end))
    }
    if (connection.destroyed) onClose()
    connection.on('data', onData).once('close', onClose).once('end', onClose)
  }).then(line => JSON.parse(line) as T)
}

function connectionBrokenError(): Error {
  return transferFailedError('the connection between the nodes broke')
}
