import { PREFIX } from '../api/swarm/http/own-names.ts'
import type { HttpModel } from './model-http.ts'
import type { TextMap, Texts } from './model-parts.ts'
import type { KeyPath } from './model.ts'

export const HTTP_KEY = 'x-shoal-http'

export interface HttpLabel {
  readonly name: string
  readonly value: string
  /** Of its key, below the service. */
  readonly path: KeyPath
}

/** The labels that `x-shoal-http` stands for. */
export function httpLabels(http: HttpModel = {}): readonly HttpLabel[] {
  const label = (value: string, ...words: readonly string[]): HttpLabel => ({
    name: PREFIX + words.join('.'),
    value,
    path: [HTTP_KEY, ...words],
  })
  return Object.entries(http as Readonly<Record<string, string | Texts | TextMap>>).flatMap(([word, value]) => {
    if (typeof value === 'string') return [label(value, word)]
    if (Array.isArray(value)) return [label(value.join(','), word)]
    return Object.entries(value as TextMap).map(([header, text]) => label(text, word, header))
  })
}
