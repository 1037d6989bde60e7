import findMyWay from 'find-my-way'
import type { Handler, Method, Route } from './route.ts'

/** Longer path segments cannot be names. */
const SEGMENT_LENGTH_MAX = 4096

export interface Match {
  /** Method and path as declared: `GET /services/{id}`. */
  readonly route: string
  readonly handler: Handler
  readonly params: Readonly<Record<string, string>>
}

/** The literal suffix of a greedy route (`/json`, or nothing). */
interface Ending {
  readonly route: string
  readonly rest: string
  readonly param: string
  readonly handler: Handler
}

/** Finds the route for a method and path. Literal paths win over parameters, longer suffixes over shorter ones. */
export class Router {
  readonly #tree = findMyWay({ maxParamLength: SEGMENT_LENGTH_MAX, ignoreTrailingSlash: true })
  /** All routes, as in Match.route. */
  readonly declared: string[] = []

  constructor(routes: readonly Route[]) {
    const greedy = new Map<string, Ending[]>()
    for (const { method, path, handler } of routes) {
      const route = `${method} ${path}`
      this.declared.push(route)
      const match = /^(.*)\{(\w+)\.\.\.\}(.*)$/.exec(path)
      if (match === null) {
        this.#tree.on(method, path.replace(/\{(\w+)\}/g, ':$1'), () => {}, [{ route, rest: '', param: '', handler }])
        continue
      }
      const key = `${method} ${match[1]}*`
      greedy.set(key, [...(greedy.get(key) ?? []), { route, rest: match[3] ?? '', param: match[2] ?? '', handler }])
    }
    for (const [key, endings] of greedy) {
      const [method, path] = key.split(' ') as [Method, string]
      this.#tree.on(
        method,
        path,
        () => {},
        endings.toSorted((a, b) => b.rest.length - a.rest.length),
      )
    }
  }

  find(method: string, path: string): Match | undefined {
    // A container's link alias is also a name of it, with a slash: /containers/web/db/stop.
    const found =
      this.#tree.find(method as Method, path) ??
      this.#tree.find(method as Method, path.replace(/^(\/containers\/[^/]+)\/(?=[^/])/, '$1%2F'))
    if (found === null) return undefined
    const endings = found.store as readonly Ending[] | undefined
    const params = Object.fromEntries(Object.entries(found.params).map(([name, value]) => [name, value ?? '']))
    const tail = params['*']
    const first = endings?.[0]
    if (tail === undefined) return first && { route: first.route, handler: first.handler, params }
    const ending = endings?.find(({ rest }) => tail.endsWith(rest) && tail.length > rest.length)
    return ending === undefined
      ? undefined
      : {
          route: ending.route,
          handler: ending.handler,
          params: { [ending.param]: tail.slice(0, tail.length - ending.rest.length) },
        }
  }
}
