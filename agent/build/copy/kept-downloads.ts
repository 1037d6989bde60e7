import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { withoutPassword } from '../../../src/base/text/parse-values.ts'
import type { LayerStore } from '../../engine/image/layer-store.ts'
import type { StepRecords } from '../solver/step-records.ts'
import { keyInStack, keyOf } from '../solver/tree.ts'
import { takeLayer } from '../step-root.ts'
import { download, type Downloaded, type Web } from './download.ts'

const FILE = 'file'
const METADATA_FILE = 'about.json'

/** Dispose releases the file. */
export interface DownloadedFile extends AsyncDisposable, Pick<Downloaded, 'digest' | 'etag' | 'suggestedName'> {
  readonly path: string
}

export interface DownloadRequest {
  readonly url: string
  /** The expected digest. A cached file that matches it is used without contacting the server. */
  readonly digest: string | undefined
  readonly authorization: () => Promise<string | undefined>
  readonly usesCache: boolean
  readonly web: Web
  readonly signal: AbortSignal
}

/**
 * The cache of ADD's downloads. A download that can be validated later, by checksum or ETag, is stored as a layer with
 * a build cache record, and is evicted like any other record.
 */
export class KeptDownloads {
  readonly #records: Pick<StepRecords, 'find' | 'add' | 'pin'>
  readonly #layers: LayerStore
  readonly #stack: string | undefined

  /** @param stack set for a deployer's build, whose cache keys are scoped to its stack */
  constructor(records: Pick<StepRecords, 'find' | 'add' | 'pin'>, layers: LayerStore, stack?: string) {
    this.#stack = stack
    this.#records = records
    this.#layers = layers
  }

  /** Returns a cached or newly downloaded file. The caller must verify its digest. @throws `download-failed` */
  async get(request: DownloadRequest): Promise<DownloadedFile> {
    const key = keyInStack(this.#stack, keyOf('download', request.url))
    const kept = request.usesCache ? await this.#open(this.#records.find(key)?.layer) : undefined
    if (kept !== undefined && kept.digest === request.digest) return kept
    let fresh: DownloadedFile | undefined
    try {
      fresh = await this.#fetch(key, request, request.digest === undefined ? kept?.etag : undefined)
    } catch (error) {
      await kept?.[Symbol.asyncDispose]()
      throw error
    }
    if (fresh !== undefined) await kept?.[Symbol.asyncDispose]()
    return fresh ?? kept ?? this.get({ ...request, usesCache: false })
  }

  /** Downloads the file. Undefined if the server reports that `cachedEtag` is still current. */
  async #fetch(
    key: string,
    request: DownloadRequest,
    cachedEtag: string | undefined,
  ): Promise<DownloadedFile | undefined> {
    const { url, web, signal } = request
    const work = await this.#layers.temporaryDirectory()
    const discard = (): Promise<void> => this.#layers.discard(work)
    const contents = join(work, 'contents')
    const path = join(contents, FILE)
    let returnsTemporaryFile = false
    try {
      await mkdir(contents, { mode: 0o755 })
      const got = await download(url, path, {
        web,
        signal,
        authorization: await request.authorization(),
        etag: cachedEtag,
      })
      if (got.isUnchanged) return undefined
      const metadata = { digest: got.digest, etag: got.etag, suggestedName: got.suggestedName }
      const canValidate = request.digest === undefined ? got.etag !== undefined : got.digest === request.digest
      returnsTemporaryFile = !request.usesCache || !canValidate
      if (returnsTemporaryFile) return { ...metadata, path, [Symbol.asyncDispose]: discard }
      await writeFile(join(contents, METADATA_FILE), JSON.stringify(metadata))
      const { diffId } = await takeLayer(contents, this.#layers)
      await this.#records.add({ key, layer: diffId, description: `http url ${withoutPassword(url)}` }, true)
      return (await this.#open(diffId)) ?? (await this.get({ ...request, usesCache: false }))
    } finally {
      if (!returnsTemporaryFile) await discard()
    }
  }

  async #open(layer: string | null | undefined): Promise<DownloadedFile | undefined> {
    if (layer === undefined || layer === null) return undefined
    const release = await this.#records.pin(layer)
    if (release === undefined) return undefined
    const folder = this.#layers.directory(layer)
    try {
      const metadata = JSON.parse(await readFile(join(folder, METADATA_FILE), 'utf8')) as Downloaded
      return { ...metadata, path: join(folder, FILE), [Symbol.asyncDispose]: release }
    } catch {
      await release()
      return undefined
    }
  }
}
