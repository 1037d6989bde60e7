import type { StackChange as StackChangeJson, StackDiff } from '../../api/engine/stack-json.ts'
import { make } from '../../api/codec/codec.ts'
import type { ObjectSpec } from '../../api/generated/control.ts'
import type { Stack, StackRevision } from '../../api/generated/objects.ts'
import type { StackChange } from '../../api/generated/stacks.ts'
import { ShoalError } from '../../base/errors.ts'
import { stackChangeToJson } from './stack.ts'

type Kind = 'network' | 'secret' | 'config' | 'service'
interface StackObject {
  readonly kind: Kind
  readonly name: string
  readonly spec: ObjectSpec
  /** Version of a secret or config. */
  readonly version: string
}

/**
 * Compares two revisions.
 * @param from 0: the one before `to` @param to 0: the newest
 * @throws ShoalError `no-such-revision` (not-found)
 */
export function revisionDiff({ id, revisions }: Stack, from: number, to: number): StackDiff {
  const after = to === 0 ? revisions.at(-1) : revisions.find(({ number }) => number === to)
  const before =
    from === 0
      ? revisions.findLast(({ number }) => number < (after?.number ?? 0))
      : revisions.find(({ number }) => number === from)
  if (after === undefined || before === undefined)
    throw new ShoalError(
      'not-found',
      'no-such-revision',
      `these revisions of the stack ${id} are kept: ${revisions.map(({ number }) => number).join(', ')}`,
    )
  return { Name: id, From: before.number, To: after.number, Changes: changesBetween(before, after) }
}

function changesBetween(before: StackRevision, after: StackRevision): readonly StackChangeJson[] {
  const oldObjects = objectsOf(before)
  const newObjects = objectsOf(after)
  const keys = new Set([...oldObjects.keys(), ...newObjects.keys()])
  return [...keys].flatMap(key => {
    const change = stackChangeToJson(changeOf(oldObjects.get(key), newObjects.get(key)))
    return change.Action === 'update' && change.Fields.length === 0 ? [] : [change]
  })
}

function changeOf(before: StackObject | undefined, after: StackObject | undefined): StackChange {
  return make('StackChange', {
    kind: (after ?? before)?.kind,
    name: (after ?? before)?.name,
    action: before === undefined ? 'create' : after === undefined ? 'remove' : 'update',
    before: before?.spec,
    after: after?.spec,
    dataChanged: before !== undefined && after !== undefined && before.version !== after.version,
  })
}

function objectsOf({ networks, secrets, configs, services }: StackRevision): ReadonlyMap<string, StackObject> {
  const entry = (kind: Kind, name = '', spec: ObjectSpec, version = ''): readonly [string, StackObject] => [
    `${kind}/${name}`,
    { kind, name, spec, version },
  ]
  return new Map([
    ...networks.map(network => entry('network', network.annotations?.name, { network })),
    ...secrets.map(({ id, annotations }) =>
      entry('secret', annotations?.name, { secret: make('SecretSpec', { annotations }) }, id),
    ),
    ...configs.map(({ id, annotations }) =>
      entry('config', annotations?.name, { config: make('ConfigSpec', { annotations }) }, id),
    ),
    ...services.map(service => entry('service', service.annotations?.name, { service })),
  ])
}
