import { readFile, rm, stat } from 'node:fs/promises'
import ignore from '@balena/dockerignore'
import { decodeCommented } from '../../src/base/decode-commented.ts'
import { ShoalError } from '../../src/base/errors.ts'
import type { ContextFolder } from '../../src/api/engine/build-request.ts'
import type { Kernel } from '../kernel/kernel.ts'
import { ConfinedRoot } from '../engine/files/confined-root.ts'
import type { LayerStore } from '../engine/image/layer-store.ts'
import { resolveInRoot } from '../engine/runtime/path-in-root.ts'
import { decompress } from '../engine/files/decompress.ts'

/** Limit for an unpacked context; a larger one is a client's mistake or an attack. */
export const CONTEXT_BYTES_MAX = 32 * 1024 ** 3
const BLOCK_BYTES = 512
const DOCKERFILE_BYTES_MAX = 1024 * 1024

/** The unpacked build context, in a directory of its own. Removed on dispose, or at the daemon's next start. */
export interface BuildContext extends ContextFolder {
  /** Lets the disposal leave a large folder to the background. */
  removeLater?(): void
}

export interface ContextParts {
  readonly layers: Pick<LayerStore, 'temporaryDirectory' | 'discard' | 'trees'>
  readonly kernel: Pick<Kernel, 'mounts' | 'processes'>
}

/**
 * Unpacks a context into a folder of its own.
 * @throws `malformed-archive`, `path-outside`, `context-too-large` (all invalid-argument)
 */
export async function receiveContext(body: AsyncIterable<Uint8Array>, parts: ContextParts): Promise<BuildContext> {
  const { layers } = parts
  const root = await layers.temporaryDirectory()
  let isRemovedLater = false
  const context: BuildContext = {
    root,
    removeLater: () => (isRemovedLater = true),
    [Symbol.asyncDispose]: () => (isRemovedLater ? layers.discard(root) : layers.trees.remove(root)),
  }
  try {
    await unpackContext(decompress(body, parts.kernel.processes), root, parts)
    return context
  } catch (error) {
    await context[Symbol.asyncDispose]()
    throw error
  }
}

/** Unpacks files over those of a folder. @throws `malformed-archive`, `path-outside`, `context-too-large` */
export async function unpackContext(
  tar: AsyncIterable<Uint8Array>,
  root: string,
  { layers }: ContextParts,
): Promise<void> {
  await using confined = await ConfinedRoot.open(root, { writable: true })
  await using directory = await confined.find('/', { follow: true })
  await layers.trees.unpack(bounded(tar), directory, {
    root: confined,
    noOverwriteDirNonDir: false,
    owner: { uid: 0, gid: 0 },
  })
}

/**
 * Reads the Dockerfile. Removes it and .dockerignore from the context if .dockerignore excludes them.
 * @throws `no-dockerfile`, `bad-dockerfile`
 */
export async function takeDockerfile(root: string, asked: string): Promise<string> {
  const name = asked === '' ? 'Dockerfile' : asked
  const bytes = (await readIn(root, name)) ?? (name === 'Dockerfile' ? await readIn(root, 'dockerfile') : undefined)
  if (bytes === undefined)
    throw new ShoalError('unknown', 'no-dockerfile', `Cannot locate specified Dockerfile: ${name}`)
  if (bytes.length === 0)
    throw new ShoalError('invalid-argument', 'bad-dockerfile', `the Dockerfile (${name}) cannot be empty`)
  const text = decodeCommented(bytes)
  if (typeof text !== 'string')
    throw new ShoalError('invalid-argument', 'bad-dockerfile', `${name}:${text.line}:${text.column}: ${text.message}`)
  const ignored = await readIn(root, '.dockerignore')
  if (ignored !== undefined) {
    const rules = decodeCommented(ignored)
    // The client has applied .dockerignore already, except to these two files.
    const filter = ignore.default({ ignorecase: false }).add(typeof rules === 'string' ? rules : ignored.toString())
    for (const file of ['.dockerignore', name])
      if (filter.ignores(file.replace(/^\/+/, ''))) await rm(await resolveInRoot(root, file), { force: true })
  }
  return text
}

async function readIn(root: string, name: string): Promise<Buffer | undefined> {
  const path = await resolveInRoot(root, name)
  const found = await stat(path).catch(() => undefined)
  if (found === undefined || !found.isFile()) return undefined
  if (found.size > DOCKERFILE_BYTES_MAX)
    throw new ShoalError(
      'invalid-argument',
      'bad-dockerfile',
      `${name} has ${found.size} bytes; ${DOCKERFILE_BYTES_MAX} are allowed`,
    )
  return readFile(path)
}

async function* bounded(tar: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
  let bytes = 0
  for await (const chunk of tar) {
    bytes += chunk.length
    if (bytes > CONTEXT_BYTES_MAX)
      throw new ShoalError(
        'invalid-argument',
        'context-too-large',
        `the build context is larger than ${CONTEXT_BYTES_MAX} bytes; leave files out with .dockerignore`,
      )
    yield chunk
  }
  // The docker CLI omits the padding and the end-of-archive blocks when it adds a Dockerfile from outside the context.
  yield Buffer.alloc(((BLOCK_BYTES - (bytes % BLOCK_BYTES)) % BLOCK_BYTES) + 2 * BLOCK_BYTES)
}
