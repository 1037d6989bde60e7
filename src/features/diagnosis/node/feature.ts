import type { NodeFeature } from '../../../daemon/node-feature.ts'
import { object, STRINGS } from '../../../http/json/shape.ts'
import { json } from '../../../http/server/reply.ts'
import { route } from '../../../http/server/route.ts'
import { figuresFolder } from './kept-figures.ts'
import type { FiguresQuery } from './read-figures.ts'
import { FigureRecorder } from './record-figures.ts'

export const FIGURES_PATH = '/shoal/diagnosis/figures'
const QUERY_SHAPE = object({ serviceId: 'string', databaseIds: STRINGS, range: 'string', ageMs: 'number' })

/** Keeps the figures of services, and gives them to managers. Like the load, they need no "swarm-task-access". */
export const DIAGNOSIS_NODE: NodeFeature = {
  withAgent: deps => new FigureRecorder(deps),
  routes: ({ config, clock }) => [
    route('POST', FIGURES_PATH, async request => {
      const query = await request.json<FiguresQuery>(QUERY_SHAPE)
      const { readFigures } = await import('./read-figures.ts')
      return json(await readFigures(figuresFolder(config().dataRoot), query, clock.nowMs()))
    }),
  ],
}
