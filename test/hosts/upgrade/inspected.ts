import type { Lab } from '../../support/lab.ts'

/** How each kind of object is listed, and shown. */
const KINDS: Readonly<Record<string, { readonly list: string; readonly inspect: string }>> = {
  container: { list: 'container ls -aq --no-trunc', inspect: 'container inspect' },
  image: { list: 'image ls -aq --no-trunc', inspect: 'image inspect' },
  volume: { list: 'volume ls -q', inspect: 'volume inspect' },
  network: { list: 'network ls -q --no-trunc', inspect: 'network inspect' },
  service: { list: 'service ls -q', inspect: 'service inspect' },
  secret: { list: 'secret ls -q', inspect: 'secret inspect' },
  config: { list: 'config ls -q', inspect: 'config inspect' },
  node: { list: 'node ls -q', inspect: 'node inspect' },
}

export type Inspected = Readonly<Record<string, Readonly<Record<string, unknown>>>>

/** Everything that a host has, as `docker inspect` shows it: by kind, then by id. */
export async function inspectAll(lab: Lab, host: number): Promise<Inspected> {
  const all: Record<string, Record<string, unknown>> = {}
  for (const [kind, { list, inspect }] of Object.entries(KINDS)) {
    const ids = [...new Set((await lab.ok(host, ...list.split(' '))).split('\n').filter(id => id !== ''))].sort()
    const shown = ids.length === 0 ? [] : (JSON.parse(await lab.ok(host, ...inspect.split(' '), ...ids)) as unknown[])
    all[kind] = Object.fromEntries(ids.map((id, i) => [id, shown[i]]))
  }
  return all
}

/** Differences that are expected: health checks, a node's description of its daemon, and corrected responses. */
const EXPECTED = [
  // The released build omitted an image's empty fields, which API 1.50 and 1.51 have.
  /^image\.[\w:]+\.Config\.\w+: (undefined → (null|"")|(null|"") → undefined)$/,
  // As dockerd 28 shows a container.
  /^container\.\w+\.(Host)?Config\.\w+: (undefined → (null|""|0|false)|(null|""|0|false) → undefined)$/,
  /^container\.\w+\.GraphDriver\.Data\.ID: (undefined → "\w+"|"\w+" → undefined)$/,
  /^container\.\w+\.HostConfig\.NetworkMode: ("default" → "bridge"|"bridge" → "default")$/,
  /^container\.\w+\.(State\.Health\.Log|ExecIDs)/,
  /^node\.\w+\.(Version|UpdatedAt|Description\.Engine\.(Plugins|EngineVersion))/,
]

/**
 * What differs: "container.3f….State.Status: "running" → "exited"".
 * @param except paths that are left out, with everything below
 */
export function differences(before: Inspected, after: Inspected, except: readonly string[] = []): readonly string[] {
  return changes(before, after, '').filter(
    change => !EXPECTED.some(pattern => pattern.test(change)) && !except.some(path => change.startsWith(path)),
  )
}

function changes(before: unknown, after: unknown, path: string): readonly string[] {
  if (Object.is(before, after)) return []
  if (typeof before !== 'object' || typeof after !== 'object' || before === null || after === null)
    return [`${path}: ${JSON.stringify(before)} → ${JSON.stringify(after)}`]
  const [a, b] = [before, after] as readonly Readonly<Record<string, unknown>>[]
  return [...new Set([...Object.keys(before), ...Object.keys(after)])].flatMap(key =>
    changes(a?.[key], b?.[key], path === '' ? key : `${path}.${key}`),
  )
}
