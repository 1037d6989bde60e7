import { isDeepStrictEqual } from 'node:util'

type Fields = Readonly<Record<string, unknown>>

/**
 * A three-way merge of JSON: where `edited` equals `exported`, the running value stays. This preserves what a file
 * cannot express, such as image digests or the order of variables, so tasks are not restarted needlessly.
 */
export function keepUnedited<T>(running: T, exported: T, edited: T): T {
  return merged(running, asJson(exported), asJson(edited)) as T
}

function merged(running: unknown, exported: unknown, edited: unknown): unknown {
  if (isDeepStrictEqual(exported, edited)) return running
  if (!isFields(running) || !isFields(exported) || !isFields(edited)) return edited
  const own = (fields: Fields, key: string): unknown => (Object.hasOwn(fields, key) ? fields[key] : undefined)
  return Object.fromEntries(
    Object.keys({ ...running, ...edited })
      .map(key => [key, merged(own(running, key), own(exported, key), own(edited, key))] as const)
      .filter(([, value]) => value !== undefined),
  )
}

function isFields(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

/** Without undefined fields. */
function asJson(value: unknown): unknown {
  return JSON.parse(JSON.stringify(value))
}
