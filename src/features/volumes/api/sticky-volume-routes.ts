import { MOVE_ACTIONS, type MoveVolumeJson, type UseVolumeJson } from '../../../api/engine/sticky-volume-json.ts'
import type { ListVolumesResponse, MoveVolumeRequest, UseVolumeRequest } from '../../../api/generated/volumes.ts'
import { ShoalError } from '../../../base/errors.ts'
import { admin, ADMIN, ruledRoute, type RuledRoute } from '../../../http/access/route-rules.ts'
import { stickyVolumesToJson } from '../../../http/convert/sticky-volume.ts'
import { object } from '../../../http/json/shape.ts'
import { json } from '../../../http/server/reply.ts'

const MOVE = object({ From: 'string', To: 'string', Action: 'string', Force: 'boolean' })
const USE = object({ Node: 'string', Source: 'string', Empty: 'boolean', Force: 'boolean' })

/** Shoal extension: the sticky volumes of a swarm. */
export interface StickyVolumesBackend {
  list(signal: AbortSignal): Promise<ListVolumesResponse>
  /** Returns when the move has begun. */
  move(request: MoveVolumeRequest, signal: AbortSignal): Promise<ListVolumesResponse>
  use(request: UseVolumeRequest, signal: AbortSignal): Promise<ListVolumesResponse>
}

export function stickyVolumeRoutes(backend: StickyVolumesBackend): readonly RuledRoute[] {
  return [
    ruledRoute('GET', '/shoal/volumes', ADMIN, async ({ signal }) =>
      json(stickyVolumesToJson(await backend.list(signal))),
    ),
    ruledRoute('POST', '/shoal/volumes/{name}/move', admin('volume move'), async request => {
      const { From = '', To = '', Action = 'live', Force = false } = await request.json<MoveVolumeJson>(MOVE)
      if (!MOVE_ACTIONS.includes(Action))
        throw new ShoalError('invalid-argument', 'bad-parameter', `Action must be one of ${MOVE_ACTIONS.join(', ')}`)
      const asked = { name: request.params.name ?? '', from: From, to: To, action: Action, force: Force }
      return json(stickyVolumesToJson(await backend.move(asked, request.signal)))
    }),
    ruledRoute('POST', '/shoal/volumes/{name}/use', admin('volume use'), async request => {
      const { Node = '', Source = '', Empty = false, Force = false } = await request.json<Partial<UseVolumeJson>>(USE)
      if (Node === '') throw new ShoalError('invalid-argument', 'bad-parameter', 'Node must name a node')
      const asked = { name: request.params.name ?? '', node: Node, source: Source, isEmpty: Empty, force: Force }
      return json(stickyVolumesToJson(await backend.use(asked, request.signal)))
    }),
  ]
}
