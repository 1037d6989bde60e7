import { chmod, rm } from 'node:fs/promises'
import ignore from '@balena/dockerignore'
import { decodeCommented } from '../../src/base/text/decode-text.ts'
import { ShoalError } from '../../src/base/errors.ts'
import type { ContextFolder } from '../../src/api/engine/build-request.ts'
import type { Kernel } from '../kernel/kernel.ts'
import { ConfinedRoot } from '../engine/files/confined-root.ts'
import type { LayerStore } from '../engine/image/layer-store.ts'
import { resolveInRoot } from '../engine/runtime/path-in-root.ts'
import { definitionText, readDefinitionFile } from './contexts/definition-files.ts'
import { decompressed } from '../engine/files/decompress.ts'

/** Limit for an unpacked context; a larger one is a client's mistake or an attack. */
export const CONTEXT_BYTES_MAX = 32 * 1024 ** 3
const BLOCK_BYTES = 512
/** Of a context's own folder, which a step that mounts it sees as any user. */
export const CONTEXT_MODE = 0o755

/** The unpacked build context, in a directory of its own. Removed on dispose, or at the daemon's next start. */
export interface BuildContext extends ContextFolder {
  /** Lets the disposal leave a large folder to the background. */
  removeLater?(): void
}

export interface ContextParts {
  readonly layers: Pick<LayerStore, 'temporaryDirectory' | 'discard' | 'trees'>
  readonly kernel: Pick<Kernel, 'mounts' | 'processes'>
  /** The files of an archive keep their owners; by default they are root's. */
  readonly keepsOwners?: boolean
}

export async function emptyContext({ layers }: Pick<ContextParts, 'layers'>): Promise<BuildContext> {
  const root = await layers.temporaryDirectory()
  await chmod(root, CONTEXT_MODE)
  let isRemovedLater = false
  return {
    root,
    removeLater: () => (isRemovedLater = true),
    [Symbol.asyncDispose]: () => (isRemovedLater ? layers.discard(root) : layers.trees.remove(root)),
  }
}

/**
 * Unpacks a context into a folder of its own.
 * @throws `malformed-archive`, `path-outside`, `context-too-large` (all invalid-argument)
 */
export async function receiveContext(body: AsyncIterable<Uint8Array>, parts: ContextParts): Promise<BuildContext> {
  const context = await emptyContext(parts)
  try {
    await unpackContext(await decompressed(body, parts.kernel.processes), context.root, parts)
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
  { layers, keepsOwners = false }: ContextParts,
): Promise<void> {
  await using confined = await ConfinedRoot.open(root, { writable: true })
  await using directory = await confined.find('/', { follow: true })
  const options = { root: confined, noOverwriteDirNonDir: false, owner: keepsOwners ? undefined : { uid: 0, gid: 0 } }
  const left = await layers.trees.unpackUpload(tar, directory, options, { bytes: CONTEXT_BYTES_MAX, error: tooLarge })
  if (left !== undefined) await layers.trees.unpack(bounded(left), directory, options)
}

/**
 * Reads the Dockerfile. Removes it and .dockerignore from the context if .dockerignore excludes them.
 * @throws `no-dockerfile`, `bad-dockerfile`
 */
export async function takeDockerfile(root: string, asked: string): Promise<string> {
  const name = asked === '' ? 'Dockerfile' : asked
  const bytes =
    (await readDefinitionFile(root, name)) ??
    (name === 'Dockerfile' ? await readDefinitionFile(root, 'dockerfile') : undefined)
  if (bytes === undefined)
    throw new ShoalError('unknown', 'no-dockerfile', `Cannot locate specified Dockerfile: ${name}`)
  if (bytes.length === 0)
    throw new ShoalError('invalid-argument', 'bad-dockerfile', `the Dockerfile (${name}) cannot be empty`)
  const text = definitionText(name, bytes)
  const ignored = await readDefinitionFile(root, '.dockerignore')
  if (ignored !== undefined) {
    const rules = decodeCommented(ignored)
    // The client has applied .dockerignore already, except to these two files.
    const filter = ignore.default({ ignorecase: false }).add(typeof rules === 'string' ? rules : ignored.toString())
    for (const file of ['.dockerignore', name])
      if (filter.ignores(file.replace(/^\/+/, ''))) await rm(await resolveInRoot(root, file), { force: true })
  }
  return text
}

/** @throws `context-too-large` */
export function checkContextBytes(bytes: number): void {
  if (bytes > CONTEXT_BYTES_MAX) throw tooLarge()
}

function tooLarge(): ShoalError {
  return contextTooLarge(`is larger than ${CONTEXT_BYTES_MAX} bytes`)
}

export function contextTooLarge(how: string): ShoalError {
  const message = `the build context ${how}; leave files out with .dockerignore`
  return new ShoalError('invalid-argument', 'context-too-large', message)
}

async function* bounded(tar: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
  let bytes = 0
  for await (const chunk of tar) {
    bytes += chunk.length
    checkContextBytes(bytes)
    yield chunk
  }
  // The docker CLI omits the padding and the end-of-archive blocks when it adds a Dockerfile from outside the context.
  yield Buffer.alloc(((BLOCK_BYTES - (bytes % BLOCK_BYTES)) % BLOCK_BYTES) + 2 * BLOCK_BYTES)
}
