/** The route that looks at host paths: on each node, and on the manager that asks them all. */
import {
  HOST_PATHS_MAX,
  HOST_PATHS_ROUTE,
  type HostPathState,
  type HostPathStates,
} from '../../../api/engine/host-paths.ts'
import type { Node } from '../../../api/generated/objects.ts'
import { supports } from '../../../api/swarm/capability.ts'
import { abortable } from '../../../base/async/abort.ts'
import { Limiter } from '../../../base/async/limiter.ts'
import { ShoalError } from '../../../base/errors.ts'
import type { FeatureDeps } from '../../../daemon/feature.ts'
import { askNode } from '../../../daemon/task-access/ask-node.ts'
import { Deadline } from '../../../daemon/task-access/deadline.ts'
import { ADMIN, ruledRoute, type RuledRoute } from '../../../http/access/route-rules.ts'
import { object, STRINGS } from '../../../http/json/shape.ts'
import type { ApiRequest } from '../../../http/server/api-request.ts'
import { json } from '../../../http/server/reply.ts'
import { route, type Route } from '../../../http/server/route.ts'
import { runProgram } from '../../../system/run-program.ts'
import { sha256Hex } from '../../../system/sha256.ts'

const NODE_ROUTE = `${HOST_PATHS_ROUTE}/own`
const NODE_CONCURRENCY = 64
const TIMEOUT_MS = 5_000
/** A larger folder is compared by its first entries, and so differs between nodes unless they share its disk. */
const LISTING_BYTES_MAX = 2 ** 18

export function hostPathsRoute({ control, taskAccess, clock }: FeatureDeps): RuledRoute {
  return ruledRoute('POST', HOST_PATHS_ROUTE, ADMIN, async request => {
    const Paths = await pathsOf(request)
    const nodes = await control.list('node', {}, request.signal)
    const limiter = new Limiter(NODE_CONCURRENCY)
    using deadline = new Deadline(clock, TIMEOUT_MS, request.signal)
    const { signal } = deadline
    const ask = async ({ id }: Node): Promise<HostPathStates | undefined> => {
      if (taskAccess.self()?.nodeId === id) return readStates(Paths, signal)
      for await (const states of askNode<HostPathStates>(taskAccess, id, { path: NODE_ROUTE, body: { Paths } }, signal))
        return states
      return undefined
    }
    const answers = await Promise.all(
      nodes
        .filter(node => node.status?.state === 'ready' && supports(node, 'host-paths'))
        .map(async node => {
          const states = await limiter.run(() => abortable(ask(node), signal)).catch(() => undefined)
          return states === undefined ? [] : [[node.description?.hostname ?? '', states] as const]
        }),
    )
    return json({ Nodes: Object.fromEntries(answers.flat()) })
  })
}

export function nodeHostPathsRoute(guard: () => void): Route {
  return route('POST', NODE_ROUTE, async request => {
    guard()
    return json(await readStates(await pathsOf(request), request.signal))
  })
}

async function pathsOf(request: ApiRequest): Promise<readonly string[]> {
  const { Paths = [] } = await request.json<{ Paths?: readonly string[] }>(object({ Paths: STRINGS }))
  if (Paths.length > HOST_PATHS_MAX || !Paths.every(path => path.startsWith('/') && !path.includes('\0')))
    throw new ShoalError('invalid-argument', 'bad-parameter', `Paths has up to ${HOST_PATHS_MAX} absolute paths`)
  return Paths
}

export async function readStates(paths: readonly string[], signal: AbortSignal): Promise<HostPathStates> {
  const states: Record<string, HostPathState> = {}
  for (const path of paths) {
    // A program does the reading, since a network mount that hangs would keep one of the daemon's few threads.
    const argv = ['find', '-H', path, '-type', 'd', '-printf', '%P/\\0', '-o', '-printf', '%P %s\\0']
    const { stdout } = await runProgram(argv, { signal, stdoutBytesMax: LISTING_BYTES_MAX, stdoutEncoding: 'latin1' })
    const entries = stdout
      .slice(0, LISTING_BYTES_MAX)
      .split('\0')
      .filter(entry => entry !== '' && !entry.startsWith('lost+found/'))
    if (entries.length > 0)
      states[path] = {
        HasFiles: entries.some(entry => !entry.endsWith('/')),
        Digest: sha256Hex(entries.sort().join('\0')),
      }
  }
  return states
}
