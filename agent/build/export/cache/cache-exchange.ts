import type { BuildExporter } from '../../../../src/api/buildkit/control.ts'
import type { StepExchange, UsedStep } from '../../../../src/api/engine/build-request.ts'
import { parseReference } from '../../../../src/api/engine/image-reference.ts'
import { messageOf, ShoalError } from '../../../../src/base/errors.ts'
import { ClientStore } from '../../buildkit/session/client-store.ts'
import { credentialsFor } from '../../buildkit/session/credentials.ts'
import type { ExportParts } from '../export-parts.ts'
import { dropCarrier, withBorrowedName } from './borrowed-name.ts'
import { stepsIn } from './cache-image.ts'

const JSON_BYTES_MAX = 8 * 1024 * 1024

/** Steps from one place, and how their layers come here. */
interface Source {
  readonly steps: ReadonlyMap<string, string | null>
  /** Brings a layer to this host, if it is not there. */
  readonly fetch: (layer: string) => Promise<void>
}

/**
 * Steps of a build from where `--cache-from` says, and for where `--cache-to` does. A place is asked when the first
 * step is missing on this host.
 */
export class CacheExchange implements StepExchange, AsyncDisposable {
  /** All that the build has used. */
  readonly steps = new Map<string, UsedStep>()
  readonly #places: readonly BuildExporter[]
  readonly #parts: ExportParts
  readonly #signal: AbortSignal
  readonly #undo: (() => Promise<void>)[] = []
  #sources: Promise<readonly Source[]> | undefined

  constructor(places: readonly BuildExporter[], parts: ExportParts, signal: AbortSignal) {
    this.#places = places
    this.#parts = parts
    this.#signal = signal
  }

  /** The layer of a step's result, which is here now. Null: it changed no file. Undefined: the step is unknown. */
  async find(key: string): Promise<string | null | undefined> {
    if (this.#places.length === 0) return undefined
    this.#sources ??= Promise.all(this.#places.map(place => this.#open(place)))
    for (const { steps, fetch } of await this.#sources) {
      const layer = steps.get(key)
      if (layer === undefined) continue
      if (layer !== null) {
        this.#undo.push(await this.#parts.store.pin([layer]))
        await fetch(layer)
      }
      return layer
    }
    return undefined
  }

  used(step: UsedStep): void {
    this.steps.set(step.key, step)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const undo of this.#undo.splice(0)) await undo()
  }

  /** A place that cannot be read is shown, and no reason for the build to fail. */
  async #open({ type, attrs }: BuildExporter): Promise<Source> {
    const name = (type === 'local' ? attrs['src'] : attrs['ref']) ?? ''
    const step = this.#parts.progress.begin(`importing cache manifest from ${name}`)
    try {
      const source = await (type === 'local' ? this.#fromClient(name, attrs['digest'] ?? '') : this.#fromImage(name))
      step.end()
      return source
    } catch (error) {
      this.#signal.throwIfAborted()
      step.end(messageOf(error))
      return { steps: new Map(), fetch: () => Promise.resolve() }
    }
  }

  async #fromImage(name: string): Promise<Source> {
    const { store, images, client } = this.#parts
    const fetch = (): Promise<void> => Promise.resolve()
    const local = store.find(name)
    const own = local === undefined ? new Map<string, null>() : stepsIn(await store.configBytes(local.id))
    if (own.size > 0) return { steps: own, fetch }
    const { repository } = parseReference(name)
    const registryAuth = await credentialsFor(client, repository.slice(0, repository.indexOf('/')), this.#signal)
    const known = new Set(store.all().map(({ id }) => id))
    const id = await withBorrowedName(name, store, async () => {
      const request = { reference: name, allTags: false, registryAuth }
      for await (const { error } of images.pull?.(request, this.#signal) ?? [])
        if (typeof error === 'string') throw new ShoalError('unavailable', 'pull-failed', error)
      return store.get(name).id
    })
    // It keeps the layers until the build has ended.
    if (!known.has(id)) this.#undo.push(() => dropCarrier(id, store))
    return { steps: stepsIn(await store.configBytes(id)), fetch }
  }

  async #fromClient(folder: string, digest: string): Promise<Source> {
    const { layers } = this.#parts.store
    const source = new ClientStore(this.#parts.client, `local:${folder}`, this.#signal)
    const read = async <T>(blob: string): Promise<T> =>
      JSON.parse((await source.readSmall(blob, JSON_BYTES_MAX)).toString()) as T
    const manifest = await read<Manifest>(digest)
    const config = await source.readSmall(manifest.config.digest, JSON_BYTES_MAX)
    const { rootfs } = JSON.parse(config.toString()) as Config
    return {
      steps: stepsIn(config),
      fetch: async layer => {
        if ((await layers.get(layer)) !== undefined) return
        const blob = manifest.layers[rootfs.diff_ids.indexOf(layer)]?.digest ?? ''
        const { diffId } = await layers.add(source.read(blob))
        if (diffId !== layer)
          throw new ShoalError('invalid-argument', 'malformed-image', `${blob} in ${folder} is ${diffId}, not ${layer}`)
      },
    }
  }
}

interface Manifest {
  readonly config: { readonly digest: string }
  readonly layers: readonly { readonly digest: string }[]
}
interface Config {
  readonly rootfs: { readonly diff_ids: readonly string[] }
}
