import { MOVE_ACTIONS, type MoveVolumeJson } from '../../api/engine/sticky-volume-json.ts'
import type { ListVolumesResponse, MoveVolumeRequest } from '../../api/swarm/volumes.ts'
import { ShoalError } from '../../base/errors.ts'
import { stickyVolumesToJson } from '../convert/sticky-volume.ts'
import { object } from '../json/shape.ts'
import { json } from '../server/reply.ts'
import { route, type Route } from '../server/route.ts'

const MOVE = object({ From: 'string', To: 'string', Action: 'string', Force: 'boolean' })

/** Shoal extension: the sticky volumes of a swarm. Created in src/daemon. */
export interface StickyVolumesBackend {
  list(signal: AbortSignal): Promise<ListVolumesResponse>
  /** Returns when the move has begun. */
  move(request: MoveVolumeRequest, signal: AbortSignal): Promise<ListVolumesResponse>
}

export function stickyVolumeRoutes(backend: StickyVolumesBackend): readonly Route[] {
  return [
    route('GET', '/shoal/volumes', async ({ signal }) => json(stickyVolumesToJson(await backend.list(signal)))),
    route('POST', '/shoal/volumes/{name}/move', async request => {
      const { From = '', To = '', Action = 'live', Force = false } = await request.json<MoveVolumeJson>(MOVE)
      if (!MOVE_ACTIONS.includes(Action))
        throw new ShoalError('invalid-argument', 'bad-parameter', `Action must be one of ${MOVE_ACTIONS.join(', ')}`)
      const asked = { name: request.params.name ?? '', from: From, to: To, action: Action, force: Force }
      return json(stickyVolumesToJson(await backend.move(asked, request.signal)))
    }),
  ]
}
