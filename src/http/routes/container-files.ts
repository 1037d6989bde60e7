import type { Readable } from 'node:stream'
import type { FilesystemChange } from '../../api/engine/engine-json.ts'
import { ShoalError } from '../../base/errors.ts'
import type { ApiRequest } from '../server/api-request.ts'
import { requireMethod } from '../server/not-supported.ts'
import { empty, json, nullIfEmpty, type Reply } from '../server/reply.ts'
import { route, type Route } from '../server/route.ts'

/** Status of a path, which HEAD and GET archive return as JSON in a header. */
export interface PathStat {
  readonly name: string
  readonly size: number
  /** Go's file mode bits. */
  readonly mode: number
  /** RFC 3339 */
  readonly mtime: string
  readonly linkTarget: string
}

/** File operations of the engine's Containers. Missing methods answer 501. */
export interface ContainerFilesBackend {
  changes?(ref: string): Promise<readonly FilesystemChange[]>
  export?(ref: string): Promise<Readable>
  statPath?(ref: string, path: string): Promise<PathStat>
  readArchive?(ref: string, path: string): Promise<{ readonly stat: PathStat; readonly stream: Readable }>
  writeArchive?(
    ref: string,
    path: string,
    tar: Readable,
    options: { readonly noOverwriteDirNonDir: boolean; readonly copyUidGid: boolean },
  ): Promise<void>
}

const COPYING = 'copying files into and out of containers'

export function containerFileRoutes(backend: ContainerFilesBackend): readonly Route[] {
  return [
    route('GET', '/containers/{id}/changes', async ({ params }) =>
      json(
        nullIfEmpty(
          await requireMethod(backend, 'changes', 'listing the changed files of a container')(params.id ?? ''),
        ),
      ),
    ),
    route('GET', '/containers/{id}/export', async ({ params }): Promise<Reply> => ({
      kind: 'stream',
      contentType: 'application/octet-stream',
      stream: await requireMethod(backend, 'export', 'exporting a container')(params.id ?? ''),
    })),
    route('HEAD', '/containers/{id}/archive', async (request): Promise<Reply> => {
      const stat = await requireMethod(backend, 'statPath', COPYING)(request.params.id ?? '', pathOf(request))
      return { kind: 'empty', status: 200, headers: statHeader(stat) }
    }),
    route('GET', '/containers/{id}/archive', async (request): Promise<Reply> => {
      const read = requireMethod(backend, 'readArchive', COPYING)
      const { stat, stream } = await read(request.params.id ?? '', pathOf(request))
      return { kind: 'stream', contentType: 'application/x-tar', stream, headers: statHeader(stat) }
    }),
    route('PUT', '/containers/{id}/archive', async request => {
      const { query } = request
      await requireMethod(backend, 'writeArchive', COPYING)(request.params.id ?? '', pathOf(request), request.body, {
        noOverwriteDirNonDir: query.flag('noOverwriteDirNonDir'),
        copyUidGid: query.flag('copyUIDGID'),
      })
      return empty(200)
    }),
  ]
}

function pathOf({ query }: ApiRequest): string {
  const path = query.text('path')
  if (path === '') throw new ShoalError('invalid-argument', 'bad-parameter', 'bad parameter: pathcannot be empty')
  return path
}

export function statHeader(stat: PathStat): Readonly<Record<string, string>> {
  return { 'X-Docker-Container-Path-Stat': Buffer.from(JSON.stringify(stat)).toString('base64') }
}
