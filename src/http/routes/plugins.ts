import type { Readable } from 'node:stream'
import type { Filters } from '../../api/engine/filters.ts'
import { pluginName, type Plugin, type PluginPrivilege, type PluginPull } from '../../api/engine/plugin-json.ts'
import { parseFilters } from '../convert/filters.ts'
import { PLUGIN_PRIVILEGES } from '../json/resource-shapes.ts'
import { STRINGS } from '../json/shape.ts'
import type { ApiRequest } from '../server/api-request.ts'
import { afterFirstValue } from '../server/first-value.ts'
import { empty, json, nullIfEmpty, type Headers, type Reply } from '../server/reply.ts'
import { route, type Route } from '../server/route.ts'

type Progress = AsyncIterable<Readonly<Record<string, unknown>>>

/** Implemented by the engine's LocalPlugins. */
export interface PluginsBackend {
  list(filters: Filters): readonly Plugin[]
  inspect(ref: string): Plugin
  privileges(remote: string, registryAuth: string | undefined, signal: AbortSignal): Promise<readonly PluginPrivilege[]>
  create(name: string, tar: Readable): Promise<void>
  pull(request: PluginPull, signal: AbortSignal): Progress
  upgrade(request: PluginPull, signal: AbortSignal): Progress
  push(ref: string, registryAuth: string | undefined, signal: AbortSignal): Progress
  enable(ref: string, timeoutSeconds: number): Promise<void>
  disable(ref: string, force: boolean): Promise<void>
  set(ref: string, words: readonly string[]): Promise<void>
  remove(ref: string, force: boolean): Promise<void>
}

const AUTH = 'x-registry-auth'

export function pluginRoutes(backend: PluginsBackend): readonly Route[] {
  return [
    route('GET', '/plugins', ({ query }) =>
      json(backend.list(parseFilters(query.text('filters'), ['capability', 'enabled']))),
    ),
    route('GET', '/plugins/privileges', async request =>
      json(nullIfEmpty(await backend.privileges(request.query.text('remote'), request.header(AUTH), request.signal))),
    ),
    route('POST', '/plugins/create', async ({ query, body }) => {
      await backend.create(query.text('name'), body)
      return empty(204)
    }),
    route('POST', '/plugins/pull', async request => {
      const { query, signal } = request
      const name = pluginName(query.text('name') || query.text('remote').replace(/@.*$/, ''))
      // Clients read the plugin's name from this header for their following `set` and `enable` calls.
      return progressReply(backend.pull(await pullOf(request, name), signal), { 'Docker-Plugin-Name': name })
    }),
    route('GET', '/plugins/{name...}/json', ({ params }) => json(backend.inspect(params.name ?? ''))),
    route('POST', '/plugins/{name...}/upgrade', async request => {
      const { Name } = backend.inspect(request.params.name ?? '')
      return progressReply(backend.upgrade(await pullOf(request, Name), request.signal), { 'Docker-Plugin-Name': Name })
    }),
    route('POST', '/plugins/{name...}/push', request =>
      progressReply(backend.push(request.params.name ?? '', request.header(AUTH), request.signal)),
    ),
    route('POST', '/plugins/{name...}/enable', async ({ params, query }) => {
      await backend.enable(params.name ?? '', query.integer('timeout') ?? 0)
      return empty(200)
    }),
    route('POST', '/plugins/{name...}/disable', async ({ params, query }) => {
      await backend.disable(params.name ?? '', query.flag('force'))
      return empty(200)
    }),
    route('POST', '/plugins/{name...}/set', async request => {
      await backend.set(request.params.name ?? '', (await request.optionalJson<readonly string[]>(STRINGS)) ?? [])
      return empty(204)
    }),
    route('DELETE', '/plugins/{name...}', async ({ params, query }) => {
      await backend.remove(params.name ?? '', query.flag('force'))
      return empty(200)
    }),
  ]
}

async function pullOf(request: ApiRequest, name: string): Promise<PluginPull> {
  const privileges = (await request.optionalJson<readonly PluginPrivilege[]>(PLUGIN_PRIVILEGES)) ?? []
  return { remote: request.query.text('remote'), name, privileges, registryAuth: request.header(AUTH) }
}

/** Waits for the first line, so that an earlier error can still set the status. */
async function progressReply(lines: Progress, headers: Headers = {}): Promise<Reply> {
  return { kind: 'lines', values: await afterFirstValue(lines), progress: true, headers }
}
