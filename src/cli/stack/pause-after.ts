import type { StackRequest } from '../../api/engine/stack-json.ts'
import { PAUSE_AFTER_LABEL } from '../../api/swarm/labels/update-labels.ts'
import { count } from '../command/flag.ts'

export const PAUSE_FLAG = {
  'pause-after': count("Pause each service's update after this many new tasks, until 'service resume'; 0 for no pause"),
}

/** Gives each service the label, in place of its own. Jobs have no rolling updates. */
export function withPauseAfter<Request extends StackRequest>(request: Request, tasks: number | undefined): Request {
  if (tasks === undefined) return request
  const Services = (request.Services ?? []).map(spec =>
    spec.Mode?.ReplicatedJob != null || spec.Mode?.GlobalJob != null
      ? spec
      : { ...spec, Labels: { ...spec.Labels, [PAUSE_AFTER_LABEL]: String(tasks) } },
  )
  return { ...request, Services }
}
