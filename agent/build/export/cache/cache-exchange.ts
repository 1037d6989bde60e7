import type { StepExchange, UsedStep } from '../../../../src/api/engine/build-request.ts'
import { messageOf } from '../../../../src/base/errors.ts'
import type { ExportDeps } from '../export-deps.ts'
import type { CacheSource } from './cache-options.ts'
import { openCache, type OpenCache } from './open-cache.ts'

export interface ExchangeOptions {
  readonly sources: readonly CacheSource[]
  /** Pins every step's layer for the export, since garbage collection or a prune may remove its record first. */
  readonly keepsLayers: boolean
  readonly open?: typeof openCache
}

/**
 * Imports step results from `--cache-from`, and collects them for `--cache-to`. The sources are opened at the first
 * local cache miss. Their errors appear in the progress, and count as misses.
 */
export class CacheExchange implements StepExchange, AsyncDisposable {
  /** All steps that the build has used, by key. */
  readonly steps = new Map<string, UsedStep>()
  readonly #options: ExchangeOptions
  readonly #deps: ExportDeps
  readonly #signal: AbortSignal
  readonly #pins = new Map<string, Promise<() => Promise<void>>>()
  #caches: Promise<readonly (OpenCache & { readonly name: string })[]> | undefined
  /**
   * Layer downloads, keyed by the cache's position in #caches and the layer's id. Each resolves to whether it
   * succeeded.
   */
  readonly #fetched = new Map<string, Promise<boolean>>()

  constructor(options: ExchangeOptions, deps: ExportDeps, signal: AbortSignal) {
    this.#options = options
    this.#deps = deps
    this.#signal = signal
  }

  /** Looks up a step and fetches its layer. Returns null if the step changed no file, and undefined on a miss. */
  async find(key: string): Promise<string | null | undefined> {
    if (this.#options.sources.length === 0) return undefined
    this.#caches ??= Promise.all(this.#options.sources.map(source => this.#open(source))).then(all => all.flat())
    for (const [at, cache] of (await this.#caches).entries()) {
      const layer = cache.steps.get(key)
      if (layer === null) return null
      if (layer === undefined) continue
      const fetched = this.#fetched.get(`${at} ${layer}`) ?? this.#fetch(cache, layer)
      this.#fetched.set(`${at} ${layer}`, fetched)
      if (await fetched) return layer
    }
    return undefined
  }

  used(step: UsedStep): void {
    this.steps.set(step.key, step)
    if (this.#options.keepsLayers && step.layer !== null) void this.#pin(step.layer)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // Wait for downloads first: a layer that arrived after it was unpinned would never be removed.
    await Promise.allSettled(this.#fetched.values())
    const pins = [...this.#pins.values()]
    this.#pins.clear()
    for (const pin of pins) await (await pin)()
  }

  #pin(layer: string): Promise<unknown> {
    const pin = this.#pins.get(layer) ?? this.#deps.store.pin([layer])
    this.#pins.set(layer, pin)
    return pin
  }

  async #open(source: CacheSource): Promise<readonly (OpenCache & { readonly name: string })[]> {
    if (source.type === 'skipped') return []
    const { name } = source
    const step = this.#deps.progress.begin(`importing cache manifest from ${name}`)
    try {
      const caches = await (this.#options.open ?? openCache)(source, this.#deps, this.#signal)
      if (caches.every(({ steps }) => steps.size === 0)) step.log('it has no steps of this version of shoal\n')
      step.end()
      return caches.map(cache => ({ ...cache, name }))
    } catch (error) {
      step.end(messageOf(error))
      this.#signal.throwIfAborted()
      return []
    }
  }

  async #fetch({ name, fetch }: OpenCache & { readonly name: string }, layer: string): Promise<boolean> {
    this.#signal.throwIfAborted()
    await this.#pin(layer)
    if ((await this.#deps.store.layers.get(layer)) !== undefined) return true
    const step = this.#deps.progress.begin(`importing cache layer ${layer.slice(7, 19)} from ${name}`)
    try {
      await fetch(layer)
      step.end()
      return true
    } catch (error) {
      step.end(messageOf(error))
      this.#signal.throwIfAborted()
      return false
    }
  }
}
