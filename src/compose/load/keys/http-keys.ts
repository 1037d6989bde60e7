import { HTTP_KEY } from '../../http-labels.ts'
import type { HttpModel, HttpSetModel } from '../../model-service.ts'
import type { TextMap, Texts } from '../../model-parts.ts'
import { keepList, list, named, object, replaced, type Keys } from './collections.ts'
import { FALSE, TRUE } from './scalars.ts'
import { refuse, type Shape } from './shape.ts'

/** Any scalar as text. Numbers and booleans keep their spelling, because YAML would turn 1.10 into 1.1. */
const word: Shape<string> = {
  read(tree, path, reader) {
    if (tree.kind !== 'scalar' || tree.value === null) return refuse(tree, path, reader, 'a text or number')
    if (tree.isBroken === true) return undefined
    return typeof tree.value === 'string' ? tree.value : tree.source
  },
}

/** Like `anyScalar`, but maps any spelling of true to `trueText`, and of false to `falseText`. */
function wordOrBoolean(on: string, off: string): Shape<string> {
  return {
    read(tree, path, reader) {
      const value = word.read(tree, path, reader)
      if (value === undefined) return undefined
      return TRUE.test(value) ? on : FALSE.test(value) ? off : value
    },
  }
}

/** A later file replaces the list: appending would widen `allow`, and keep the hosts of another environment. */
const words: Shape<Texts> = replaced({
  read: (tree, path, reader) =>
    tree.kind === 'scalar'
      ? keepList([{ value: word.read(tree, path, reader), place: tree.place }], reader.places)
      : list(word).read(tree, path, reader),
})

/** A header without a value is removed. */
const headers: Shape<TextMap> = named<string>(
  {
    read: (tree, path, reader) => (tree.kind === 'scalar' && tree.value === null ? '' : word.read(tree, path, reader)),
  },
  { names: /^/ },
)

const keys: Keys<HttpSetModel> = {
  host: words,
  port: word,
  path: words,
  strip: words,
  tls: wordOrBoolean('auto', 'off'),
  redirect: wordOrBoolean('https', 'off'),
  www: word,
  protocol: word,
  timeout: word,
  'websocket-timeout': word,
  retry: wordOrBoolean('true', 'false'),
  'server-name': word,
  verify: wordOrBoolean('true', 'false'),
  sticky: wordOrBoolean('true', 'false'),
  weight: word,
  auth: word,
  'forward-auth': word,
  'forward-auth-headers': words,
  allow: words,
  rate: word,
  body: word,
  cors: words,
  'cors-methods': words,
  'cors-headers': words,
  'cors-expose': words,
  'cors-credentials': wordOrBoolean('true', 'false'),
  'cors-max-age': word,
  compress: words,
  'redirect-paths': words,
  maintenance: wordOrBoolean('true', 'false'),
  'maintenance-allow': words,
  headers,
  'request-headers': headers,
}
const mapping = object<HttpModel>({ ...keys, routes: named(object<HttpSetModel>(keys)) })

/** `x-shoal-http`: a host name, a list of them, or a mapping. Values are checked when they have become labels. */
export const http: Shape<HttpModel> = {
  ...mapping,
  read(tree, path, reader) {
    if (tree.kind === 'map') {
      // Elsewhere `x-` keys are dropped. Here they are probably headers that belong under `headers`.
      for (const { key, place } of tree.entries)
        if (key.startsWith('x-'))
          reader.fault(place, [...path, key], 'there is no such key; headers go under "headers"')
      return mapping.read(tree, path, reader)
    }
    if (tree.kind === 'scalar' && typeof tree.value !== 'string')
      return refuse(tree, path, reader, 'a host name, a list of them or a mapping')
    const host = words.read(tree, path, reader)
    return reader.places.keep({ host }, new Map([['host', { place: tree.place }]]))
  },
}

/** Refuses `x-shoal-http` within a shape, which would drop it like other extensions. */
export function withoutHttp<T>(shape: Shape<T>): Shape<T> {
  return {
    ...shape,
    read(tree, path, reader) {
      const entry = tree.kind === 'map' ? tree.entries.find(({ key }) => key === HTTP_KEY) : undefined
      if (entry !== undefined)
        reader.fault(entry.place, [...path, HTTP_KEY], 'it is a key of the service, one level up')
      return shape.read(tree, path, reader)
    },
  }
}
