import type { Named } from '../model-parts.ts'

/** An object without its absent and empty fields; undefined if none is left. Zero and false stay. */
export function omitEmpty<T extends object>(fields: { readonly [K in keyof T]?: T[K] | null | undefined }):
  | T
  | undefined {
  const entries = Object.entries<unknown>(fields).filter(([, value]) =>
    typeof value === 'object' ? Object.keys(value ?? {}).length > 0 : value !== undefined && value !== '',
  )
  return entries.length === 0 ? undefined : (Object.fromEntries(entries) as T)
}

export function without(map: Named<string> | null | undefined, ...keys: readonly string[]): Named<string> {
  return Object.fromEntries(Object.entries(map ?? {}).filter(([key]) => !keys.includes(key)))
}

/** One top-level section of a file that is being made: networks, volumes, secrets or configs. */
export class Definitions<T extends { readonly name?: string; readonly external?: boolean }> {
  readonly #prefix: string
  readonly #byKey = new Map<string, T>()

  constructor(stack: string) {
    this.#prefix = `${stack}_`
  }

  get all(): Named<T> {
    return Object.fromEntries(this.#byKey)
  }

  /**
   * Defines an object by its name in the cluster, and returns its key in the file. If the key is taken by a different
   * definition, a numbered key is used.
   */
  add(name: string, settings: T): string {
    const short = (name.startsWith(this.#prefix) ? name.slice(this.#prefix.length) : name).replace(/[^\w.-]/g, '_')
    for (let count = 1; ; count++) {
      const key = count === 1 && short !== '' ? short : `${short}-${count}`
      const definition = settings.external !== true && name === this.#prefix + key ? settings : { name, ...settings }
      const known = this.#byKey.get(key) ?? definition
      if (JSON.stringify(known) !== JSON.stringify(definition)) continue
      this.#byKey.set(key, definition)
      return key
    }
  }
}
