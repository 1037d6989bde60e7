const COMPRESSION_MAGIC: readonly string[] = ['1f8b', '425a68', 'fd377a58', '28b52ffd']
const TAR_MAGIC_AT = 257

/** Detects from its first bytes whether the input is an archive or a Dockerfile. `bytes` is the whole input. */
export async function peekInput(
  stdin: AsyncIterable<Uint8Array>,
): Promise<{ readonly isArchive: boolean; readonly bytes: AsyncIterable<Uint8Array> }> {
  const iterator = stdin[Symbol.asyncIterator]()
  let head = Buffer.alloc(0)
  while (head.length < TAR_MAGIC_AT + 5) {
    const next = await iterator.next()
    if (next.done === true) break
    head = Buffer.concat([head, next.value])
  }
  const all = async function* (): AsyncIterable<Uint8Array> {
    yield head
    for (let next = await iterator.next(); next.done !== true; next = await iterator.next()) yield next.value
  }
  const isArchive =
    COMPRESSION_MAGIC.some(magic => head.toString('hex', 0, 6).startsWith(magic)) ||
    head.toString('latin1', TAR_MAGIC_AT, TAR_MAGIC_AT + 5) === 'ustar'
  return { isArchive, bytes: all() }
}

export async function readInput(stream: AsyncIterable<Uint8Array>): Promise<Buffer> {
  const chunks: Uint8Array[] = []
  for await (const chunk of stream) chunks.push(chunk)
  return Buffer.concat(chunks)
}

/** Whether a build context is a git or web URL, which the daemon fetches itself. */
export function isAddress(path: string): boolean {
  return /^(https?|git|ssh):\/\/|^[\w.-]+@[\w.-]+:|^github\.com\//.test(path)
}
