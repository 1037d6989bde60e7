import { size } from './format.ts'

export interface SpecChange {
  /** Such as `ContainerSpec.Image`. */
  readonly path: string
  /** Absent: it was added. */
  readonly before?: string
  /** Absent: it was removed. */
  readonly after?: string
}

/** The differences between two JSON values. Lists are compared by their members. */
export function specChanges(before: unknown, after: unknown, path = ''): readonly SpecChange[] {
  if (Array.isArray(before) || Array.isArray(after)) {
    const [old, now] = [before, after].map(list => (Array.isArray(list) ? list.map(textOf) : []))
    return [
      ...(old ?? []).filter(item => now?.includes(item) !== true).map(item => ({ path, before: item })),
      ...(now ?? []).filter(item => old?.includes(item) !== true).map(item => ({ path, after: item })),
    ]
  }
  if (isObject(before) || isObject(after)) {
    const [old, now] = [isObject(before) ? before : {}, isObject(after) ? after : {}]
    return [...new Set([...Object.keys(old), ...Object.keys(now)])].flatMap(key =>
      specChanges(old[key], now[key], path === '' ? key : `${path}.${key}`),
    )
  }
  // The API leaves out what is zero or empty.
  if (before === after || (!before && !after)) return []
  return [{ path, ...(Boolean(before) && { before: textOf(before) }), ...(Boolean(after) && { after: textOf(after) }) }]
}

/** A change for a panel that is always in view: variables are masked, and limits have their usual units. */
export function displayed({ path, before, after }: SpecChange): SpecChange {
  const show = (text: string): string => {
    if (path.endsWith('.Env')) return text.replace(/=[^]*/, '=••••••••')
    if (path.endsWith('.MemoryBytes')) return size(Number(text))
    return path.endsWith('.NanoCPUs') ? `${Number(text) / 1e9}` : text
  }
  return {
    path: path.replace(/\.NanoCPUs$/, '.CPUs').replace(/\.MemoryBytes$/, '.Memory'),
    ...(before !== undefined && { before: show(before) }),
    ...(after !== undefined && { after: show(after) }),
  }
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null
}

function textOf(value: unknown): string {
  return typeof value === 'string' ? value : JSON.stringify(value)
}
