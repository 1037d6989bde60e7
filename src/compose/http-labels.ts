import { PREFIX } from '../api/swarm/http/own-names.ts'
import type { HttpModel } from './model-service.ts'
import type { KeyPath } from './model.ts'

export const HTTP_KEY = 'x-shoal-http'

export interface HttpLabel {
  readonly name: string
  readonly value: string
  /** The path of the label's key in the file, relative to the service. */
  readonly path: KeyPath
}

/** The labels that `x-shoal-http` stands for. */
export function httpLabels(http: HttpModel = {}): readonly HttpLabel[] {
  return labelsBelow([], http)
}

/** The secret that `auth`, `tls` or `verify` names, as `secret:NAME`. */
export function secretOf({ path, value }: HttpLabel): string | undefined {
  return ['auth', 'tls', 'verify'].includes(String(path.at(-1))) ? /^secret:(.+)$/.exec(value)?.[1] : undefined
}

function labelsBelow(keys: readonly string[], value: unknown): readonly HttpLabel[] {
  if (typeof value !== 'string' && !Array.isArray(value))
    return Object.entries(value ?? {}).flatMap(([key, inner]) => labelsBelow([...keys, key], inner))
  return [{ name: PREFIX + keys.join('.'), value: [value].flat().join(','), path: [HTTP_KEY, ...keys] }]
}
