import { ALL_CAPABILITIES, capabilityName } from '../../compose/capability-name.ts'
import { getPath, setPath, type JsonObject } from './json-path.ts'

const ADD_PATH = 'TaskTemplate.ContainerSpec.CapabilityAdd'
const DROP_PATH = 'TaskTemplate.ContainerSpec.CapabilityDrop'
/** A value instead of a capability: start from the default set. */
const RESET = 'RESET'

/**
 * Changes the capabilities of a service. Adding a dropped capability restores the default, and so does dropping an
 * added one; adding and dropping the same one adds it.
 */
export function changeCapabilities(spec: JsonObject, add: readonly string[], drop: readonly string[]): void {
  const [toAdd, toDrop] = [namesOf(add), namesOf(drop)]
  const added = toAdd.delete(RESET) ? new Set<string>() : namesOf(listAt(spec, ADD_PATH))
  const dropped = toDrop.delete(RESET) ? new Set<string>() : namesOf(listAt(spec, DROP_PATH))
  for (const name of toDrop) if (!toAdd.has(name) && !added.delete(name)) dropped.add(name)
  for (const name of toAdd) if (!dropped.delete(name)) added.add(name)
  for (const [path, names] of [
    [ADD_PATH, added],
    [DROP_PATH, dropped],
  ] as const)
    if (names.size > 0 || getPath(spec, path) !== undefined)
      setPath(spec, path, names.has(ALL_CAPABILITIES) ? [ALL_CAPABILITIES] : [...names].sort())
}

function listAt(spec: JsonObject, path: string): readonly string[] {
  return (getPath(spec, path) ?? []) as readonly string[]
}

function namesOf(names: readonly string[]): Set<string> {
  return new Set(names.map(text => (text.trim().toUpperCase() === RESET ? RESET : capabilityName(text))))
}
