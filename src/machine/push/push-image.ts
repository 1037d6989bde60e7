import { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { constants, createGzip } from 'node:zlib'
import type { Answer, Path } from '../../api/engine/answers.ts'
import type { ImageInspect } from '../../api/engine/engine-json.ts'
import { familiarKey, parseReference, referenceKey } from '../../api/engine/image-reference.ts'
import type { PushedImageJson, PushImageResponse } from '../../api/engine/pushed-image-json.ts'
import type { Clock } from '../../base/clock.ts'
import { ShoalError } from '../../base/errors.ts'
import { isUnknownRoute, type ApiClient, type ApiRequest } from '../../client/api-client.ts'
import { sha256Digest } from '../../system/sha256.ts'
import { sendLayers, unusableArchiveError } from './image-archive.ts'

const GZIP = { level: constants.Z_BEST_SPEED, chunkSize: 256 * 1024 }

const POLL_MS = 200
/** The timeout for replication to the other managers is this, plus the image's size at COPY_BYTES_PER_MS. */
const COPY_BASE_MS = 30_000
const COPY_BYTES_PER_MS = 5_000

export interface PushDeps {
  /** The engine that has the image. */
  readonly source: ApiClient
  /** A manager of the swarm. */
  readonly target: ApiClient
  readonly signal: AbortSignal
  /** Called after each layer that was sent, with its compressed size. */
  readonly onLayer: (digest: string, sentBytes: number) => void
}

export interface PushResult extends PushImageResponse {
  /** The image's name, including its tag. */
  readonly name: string
  readonly layers: number
  readonly sentLayers: number
  /** The compressed bytes sent, including the image configuration. */
  readonly sentBytes: number
}

/**
 * Sends a manager the layers of an image that it lacks, and has the swarm record the image.
 * @throws ShoalError `bad-usage`, `unusable-image-archive`, `api-error`
 */
export async function pushImage(reference: string, deps: PushDeps): Promise<PushResult> {
  const { source, target, signal } = deps
  const parsed = parseReference(reference)
  const name = familiarKey(referenceKey(parsed))
  if (parsed.digest !== undefined)
    throw new ShoalError('invalid-argument', 'bad-usage', `cannot push ${reference} by its digest; give it a tag`)
  const sourceOptions = { signal, isUnversioned: true }
  const image = await source.json('GET', `/images/${name}/json`, sourceOptions)
  const layers = [...new Set(image.RootFS?.Layers ?? [])]
  const findMissing = async (Digests: readonly string[]): Promise<readonly string[]> =>
    (await requestImageApi(target, 'POST', '/swarm/blobs/missing', { body: { Digests }, signal })).Digests
  // The id is the digest of the configuration, except in containerd's store, where it is that of a manifest.
  let config = image.Id ?? ''
  const missing = await findMissing([config, ...layers])
  const wanted = layers.filter(layer => missing.includes(layer))
  let sentBytes = 0
  if (missing.length > 0) {
    // By id, because the tag may move meanwhile.
    const archive = await source.stream('GET', `/images/${encodeURIComponent(config)}/get`, sourceOptions)
    const send = async (digest: string, content: AsyncIterable<Uint8Array>): Promise<void> => {
      const bytes = await sendBlob(digest, content, deps)
      sentBytes += bytes
      deps.onLayer(digest, bytes)
    }
    const documents = await sendLayers(archive, { layers, wanted, send }).finally(() => archive.destroy())
    const bytes = findConfig(documents, image)
    config = sha256Digest(bytes)
    if ((await findMissing([config])).length > 0) sentBytes += await sendBlob(config, [bytes], deps)
  }
  const body = { Name: name, Config: config }
  const recorded = await requestImageApi(target, 'POST', '/swarm/images', { body, signal })
  return { ...recorded, name, layers: layers.length, sentLayers: wanted.length, sentBytes }
}

/**
 * Uploads a blob, gzipped.
 * @param stack the stack that the blob is for; required for deployers
 * @returns the compressed size
 */
export async function sendBlob(
  digest: string,
  content: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  { target, signal }: Pick<PushDeps, 'target' | 'signal'>,
  stack?: string,
): Promise<number> {
  const gzip = createGzip(GZIP)
  // A failure destroys `gzip`, and with it the request.
  pipeline(content, gzip).catch(() => undefined)
  let bytes = 0
  async function* counted(): AsyncIterable<Buffer> {
    for await (const chunk of gzip as AsyncIterable<Buffer>) {
      bytes += chunk.length
      yield chunk
    }
  }
  const body = Readable.from(counted(), { objectMode: false })
  const headers = { 'content-type': 'application/octet-stream', 'content-encoding': 'gzip' }
  const request = new AbortController()
  try {
    const stop = AbortSignal.any([signal, request.signal])
    const query = stack === undefined ? {} : { stack }
    await target.json('PUT', `/swarm/blobs/${encodeURIComponent(digest)}`, { query, body, headers, signal: stop })
    return bytes
  } catch (error) {
    // The manager may refuse before it has read the body: the rest is not sent.
    request.abort()
    gzip.destroy()
    throw error
  }
}

/** The configuration of the inspected image. An archive may have those of other platforms and of attestations too. */
function findConfig(documents: readonly Buffer[], { Id, RootFS, Architecture }: ImageInspect): Buffer {
  const isOfImage = (bytes: Buffer): boolean => {
    const { rootfs, architecture } = JSON.parse(bytes.toString()) as {
      readonly rootfs?: { readonly diff_ids?: readonly string[] | null }
      readonly architecture?: string
    }
    return (
      rootfs !== undefined &&
      architecture === Architecture &&
      String(rootfs.diff_ids ?? []) === String(RootFS?.Layers ?? [])
    )
  }
  const config = documents.find(bytes => sha256Digest(bytes) === Id && isOfImage(bytes)) ?? documents.find(isOfImage)
  if (config === undefined) throw unusableArchiveError('it lacks the configuration of the image')
  return config
}

/** A request for pushed images. @throws ShoalError `managers-outdated` if the daemon has no such route */
export async function requestImageApi<M extends string, P extends string>(
  target: ApiClient,
  method: M,
  path: Path<M, P>,
  request: ApiRequest,
): Promise<Answer<M, P>> {
  try {
    return await target.json<M, P>(method, path, { ...request, isUnversioned: true })
  } catch (cause) {
    if (!isUnknownRoute(cause)) throw cause
    const message = 'the target cannot store images: it runs dockerd or a version before Shoal 0.1.0; upgrade it'
    throw new ShoalError('failed-precondition', 'managers-outdated', message, { cause })
  }
}

export async function listImages(target: ApiClient, signal: AbortSignal): Promise<readonly PushedImageJson[]> {
  return requestImageApi(target, 'GET', '/swarm/images', { signal })
}

/** Waits, up to a time limit, until all managers that are up store the image. @returns the managers at that time */
export async function waitForCopies(
  digest: string,
  { target, clock, signal }: { readonly target: ApiClient; readonly clock: Clock; readonly signal: AbortSignal },
): Promise<PushedImageJson['Managers']> {
  for (const startMs = clock.monotonicMs(); ; await clock.sleep(POLL_MS, signal)) {
    const { Managers = [], Size = 0 } =
      (await listImages(target, signal)).findLast(each => each.Digest === digest) ?? {}
    const hasTimedOut = clock.monotonicMs() - startMs > COPY_BASE_MS + Size / COPY_BYTES_PER_MS
    if (hasTimedOut || Managers.every(({ Ready, Stored }) => Stored || !Ready)) return Managers
  }
}
