import { MOVE_ACTIONS, type MoveVolumeJson, type UseVolumeJson } from '../../../api/engine/sticky-volume-json.ts'
import { STICKY_VOLUMES_RPC } from '../../../api/generated/methods.ts'
import type {
  CheckWriteRequest,
  ListVolumesResponse,
  MoveVolumeRequest,
  UseVolumeRequest,
} from '../../../api/generated/volumes.ts'
import { versionNeeded } from '../../../api/swarm/capability.ts'
import { hasCode, ShoalError } from '../../../base/errors.ts'
import { managerCaller } from '../../../daemon/api/call-manager.ts'
import { admin, ADMIN, ruledRoute, type RuledRoute } from '../../../http/access/route-rules.ts'
import { stickyVolumesToJson } from '../../../http/convert/sticky-volume.ts'
import { object } from '../../../http/json/shape.ts'
import { json } from '../../../http/server/reply.ts'
import type { SwarmNode } from '../../../node/swarm-node.ts'

const MOVE_BODY = object({ From: 'string', To: 'string', Action: 'string', Force: 'boolean' })
const USE_BODY = object({ Node: 'string', Source: 'string', Empty: 'boolean', Force: 'boolean' })

/** Shoal extension: the sticky volumes of a swarm. */
export interface StickyVolumesBackend {
  list(signal: AbortSignal): Promise<ListVolumesResponse>
  /** Returns when the move has begun. */
  move(request: MoveVolumeRequest, signal: AbortSignal): Promise<ListVolumesResponse>
  use(request: UseVolumeRequest, signal: AbortSignal): Promise<ListVolumesResponse>
  /** Why a deployer may not send files to a volume; empty if it may, or if the leader is too old to know. */
  checkWrite(request: CheckWriteRequest, signal: AbortSignal): Promise<string>
}

export function stickyVolumeRoutes(backend: StickyVolumesBackend): readonly RuledRoute[] {
  return [
    ruledRoute('GET', '/shoal/volumes', ADMIN, async ({ signal }) =>
      json(stickyVolumesToJson(await backend.list(signal))),
    ),
    ruledRoute('POST', '/shoal/volumes/{name}/move', admin('volume move'), async request => {
      const { From = '', To = '', Action = 'live', Force = false } = await request.json<MoveVolumeJson>(MOVE_BODY)
      if (!MOVE_ACTIONS.includes(Action))
        throw new ShoalError('invalid-argument', 'bad-parameter', `Action must be one of ${MOVE_ACTIONS.join(', ')}`)
      const fields = { name: request.params.name ?? '', from: From, to: To, action: Action, force: Force }
      return json(stickyVolumesToJson(await backend.move(fields, request.signal)))
    }),
    ruledRoute('POST', '/shoal/volumes/{name}/use', admin('volume use'), async request => {
      const {
        Node = '',
        Source = '',
        Empty = false,
        Force = false,
      } = await request.json<Partial<UseVolumeJson>>(USE_BODY)
      if (Node === '') throw new ShoalError('invalid-argument', 'bad-parameter', 'Node must name a node')
      const fields = { name: request.params.name ?? '', node: Node, source: Source, isEmpty: Empty, force: Force }
      return json(stickyVolumesToJson(await backend.use(fields, request.signal)))
    }),
  ]
}

export function createStickyVolumesBackend(swarm: SwarmNode): StickyVolumesBackend {
  const message = `this command needs ${versionNeeded('sticky-volumes')} on the leader: upgrade all managers`
  const call = managerCaller(swarm, () => new ShoalError('not-implemented', 'managers-outdated', message))
  return {
    list: signal => call(STICKY_VOLUMES_RPC.list, {}, signal),
    move: (request, signal) => call(STICKY_VOLUMES_RPC.move, request, signal),
    use: (request, signal) => call(STICKY_VOLUMES_RPC.use, request, signal),
    checkWrite: async (request, signal) => {
      try {
        return (await call(STICKY_VOLUMES_RPC.checkWrite, request, signal)).refusal
      } catch (error) {
        if (hasCode(error, 'managers-outdated')) return ''
        throw error
      }
    },
  }
}
