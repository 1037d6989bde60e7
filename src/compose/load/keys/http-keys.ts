import { HTTP_KEY } from '../../http-labels.ts'
import type { HttpModel, HttpRouteModel } from '../../model-service.ts'
import type { TextMap, Texts } from '../../model-parts.ts'
import { listWithPositions, list, named, object, replacedOnMerge, type Keys } from './collections.ts'
import { FALSE, TRUE } from './scalars.ts'
import { refuse, type Shape } from './shape.ts'

/** Any scalar as text. Numbers and booleans keep their spelling, because YAML would turn 1.10 into 1.1. */
const anyScalar: Shape<string> = {
  read(tree, path, reader) {
    if (tree.kind !== 'scalar' || tree.value === null) return refuse(tree, path, reader, 'a text or number')
    if (tree.isBroken === true) return undefined
    return typeof tree.value === 'string' ? tree.value : tree.source
  },
}

/** Like `anyScalar`, but maps any spelling of true to `trueText`, and of false to `falseText`. */
function scalarOrBoolean(trueText: string, falseText: string): Shape<string> {
  return {
    read(tree, path, reader) {
      const value = anyScalar.read(tree, path, reader)
      if (value === undefined) return undefined
      return TRUE.test(value) ? trueText : FALSE.test(value) ? falseText : value
    },
  }
}

/** A later file replaces the list: appending would widen `allow`, and keep the hosts of another environment. */
const scalarList: Shape<Texts> = replacedOnMerge({
  read: (tree, path, reader) =>
    tree.kind === 'scalar'
      ? listWithPositions([{ value: anyScalar.read(tree, path, reader), place: tree.place }], reader.places)
      : list(anyScalar).read(tree, path, reader),
})

/** A header without a value becomes '', which tells the HTTP ingress to remove that header. */
const headers: Shape<TextMap> = named<string>(
  {
    read: (tree, path, reader) =>
      tree.kind === 'scalar' && tree.value === null ? '' : anyScalar.read(tree, path, reader),
  },
  { names: /^/ },
)

const keys: Keys<HttpRouteModel> = {
  host: scalarList,
  port: anyScalar,
  path: scalarList,
  strip: scalarList,
  tls: scalarOrBoolean('auto', 'off'),
  redirect: scalarOrBoolean('https', 'off'),
  www: anyScalar,
  protocol: anyScalar,
  timeout: anyScalar,
  'websocket-timeout': anyScalar,
  retry: scalarOrBoolean('true', 'false'),
  'server-name': anyScalar,
  verify: scalarOrBoolean('true', 'false'),
  sticky: scalarOrBoolean('true', 'false'),
  weight: anyScalar,
  auth: anyScalar,
  'forward-auth': anyScalar,
  'forward-auth-headers': scalarList,
  allow: scalarList,
  rate: anyScalar,
  body: anyScalar,
  cors: scalarList,
  'cors-methods': scalarList,
  'cors-headers': scalarList,
  'cors-expose': scalarList,
  'cors-credentials': scalarOrBoolean('true', 'false'),
  'cors-max-age': anyScalar,
  compress: scalarList,
  'redirect-paths': scalarList,
  maintenance: scalarOrBoolean('true', 'false'),
  'maintenance-allow': scalarList,
  headers,
  'request-headers': headers,
}
const mapping = object<HttpModel>({ ...keys, assets: scalarList, routes: named(object<HttpRouteModel>(keys)) })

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
    const host = scalarList.read(tree, path, reader)
    return reader.places.withPositions({ host }, new Map([['host', { place: tree.place }]]))
  },
}

/** Makes a misplaced `x-shoal-http` key an error. `shape` alone would silently drop it, like any `x-` key. */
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
