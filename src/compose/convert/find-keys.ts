import type { KeyPath, StackModel } from '../model.ts'
import { KEY_RULES, type KeyRule } from './key-rules.ts'

export interface FoundKey {
  /** Key of the rule: "services.<name>.attach". */
  readonly key: string
  readonly rule: KeyRule
  /** All paths that have the key. */
  readonly paths: readonly KeyPath[]
}

/** The model's keys whose rule passes `isSelected`. Keys nested in one that was found already are omitted. */
export function findKeys(model: StackModel, isSelected: (rule: KeyRule) => boolean): readonly FoundKey[] {
  const found: FoundKey[] = []
  for (const [key, rule] of KEY_RULES) {
    if (!isSelected(rule) || found.some(other => key.startsWith(`${other.key}.`) || key.startsWith(`${other.key}[`)))
      continue
    const steps = key.split('.').flatMap(step => (step.endsWith('[]') ? [step.slice(0, -2), '[]'] : [step]))
    const paths = pathsOf(model, steps, [])
    if (paths.length > 0) found.push({ key, rule, paths })
  }
  return found
}

function pathsOf(value: unknown, [step, ...rest]: readonly string[], path: KeyPath): readonly KeyPath[] {
  if (step === undefined) return isSet(value) ? [path] : []
  if (typeof value !== 'object' || value === null) return []
  if (step === '[]') return Array.isArray(value) ? value.flatMap((item, at) => pathsOf(item, rest, [...path, at])) : []
  if (Array.isArray(value)) return []
  if (step === '<name>') return Object.entries(value).flatMap(([name, item]) => pathsOf(item, rest, [...path, name]))
  return Object.hasOwn(value, step)
    ? pathsOf((value as Readonly<Record<string, unknown>>)[step], rest, [...path, step])
    : []
}

/** False for empty sections and switches that are off. */
function isSet(value: unknown): boolean {
  if (typeof value === 'object' && value !== null) return Object.keys(value).length > 0
  return value !== undefined && value !== false && value !== ''
}
