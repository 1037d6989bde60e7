import type { Readable } from 'node:stream'
import type { StoreFolderRequest } from '../../../api/engine/pushed-image-json.ts'
import { ShoalError } from '../../../base/errors.ts'
import type { CliContext } from '../../../cli/cli-context.ts'
import { hasRemoteCode } from '../../../client/api-client.ts'
import { createSha256 } from '../../../system/sha256.ts'
import { callImageApi, toStoredImageAndWarn } from './stored-image.ts'

export interface Archive {
  /** The stack that owns the image. The image is removed with it. */
  readonly stack: string
  /** The name of the image. */
  readonly name: string
  /** Opens an uncompressed, reproducible tar. Called once for the digest, and again if it must be uploaded. */
  readonly open: () => Readable
}

/**
 * Stores files in the cluster as a platform-independent image, which tasks can mount.
 * @returns the image's name, pinned by digest
 * @throws ShoalError `files-changed`, `managers-outdated`
 */
export async function storeArchiveAsImage(context: CliContext, { stack, name, open }: Archive): Promise<string> {
  const hash = createSha256()
  for await (const chunk of open() as AsyncIterable<Uint8Array>) {
    context.signal.throwIfAborted()
    hash.update(chunk)
  }
  const request: StoreFolderRequest = { Name: name, Stack: stack, Layer: `sha256:${hash.digest('hex')}` }
  const store = () => callImageApi(context, 'POST', '/swarm/folders', request)
  const stored = (await store()) ?? (await uploadArchive(context, request, open()).then(store))
  if (stored === undefined)
    throw new ShoalError('unavailable', 'push-incomplete', `the manager has lost the files of ${name}; try again`)
  return toStoredImageAndWarn(context, name, stored).reference
}

async function uploadArchive(
  { api, signal }: CliContext,
  { Name, Stack, Layer }: StoreFolderRequest,
  tar: Readable,
): Promise<void> {
  const { sendBlob } = await import('../../../machine/push/push-image.ts')
  try {
    await sendBlob(Layer, tar, { target: api(), signal }, Stack)
  } catch (cause) {
    if (!hasRemoteCode(cause, 'blob-mismatch')) throw cause
    const message = `the files of ${Name} changed while they were sent; try again`
    throw new ShoalError('conflict', 'files-changed', message, { cause })
  }
}
