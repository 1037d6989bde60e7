/** Shoal extension of the updates of secrets and configs: `?rotate=1`, with `restart=1` and `person=NAME`. */
import type { RotationAnswer } from '../../api/engine/swarm-json.ts'
import type { Rotation, RotationResult } from '../../api/generated/control.ts'
import { printableLine } from '../../base/text/printable.ts'
import type { ApiRequest } from '../server/api-request.ts'
import { empty, json, type Reply } from '../server/reply.ts'

const PERSON_LENGTH_MAX = 200

/** Who makes a change, for the history of stacks. The command line says it, since over SSH everyone may be root. */
export function personOf({ query, caller }: ApiRequest): string {
  return printableLine(query.text('person') || (caller?.name() ?? '')).slice(0, PERSON_LENGTH_MAX)
}

/** Undefined for Docker's updates, which its `stack deploy` makes as part of a deployment. */
export function rotationOf(request: ApiRequest): Rotation | undefined {
  const restarts = request.query.flag('restart')
  return restarts || request.query.flag('rotate') ? { person: personOf(request), restarts } : undefined
}

export function rotationReply(result: RotationResult | undefined): Reply<RotationAnswer | undefined> {
  if (result === undefined) return empty(200)
  const Services = result.services.map(({ id, name, note, warnings, stack, revision }) => ({
    ID: id,
    Name: name,
    Note: note,
    ...(warnings.length > 0 && { Warnings: warnings }),
    ...(revision > 0 && { Revision: { Stack: stack, Number: revision } }),
  }))
  return json({ Services })
}
