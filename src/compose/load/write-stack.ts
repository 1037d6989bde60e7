import type { StackModel } from '../model.ts'
import { file } from './keys/file-keys.ts'
import { writeYaml } from './yaml/write-yaml.ts'

/** The version that the docker CLI writes. Files with it are read as version 3 files again. */
const VERSION = '3.13'
/** Placeholder for a decrypted value. It is a required variable, so deploying the written file fails. */
const HIDDEN = '${DECRYPTED:?this value is from an encrypted file}'

/** The model as plain data in the format of a stack file. Dollars are not escaped, nor decrypted values hidden. */
export function stackDocument(model: StackModel): Readonly<Record<string, unknown>> {
  const { dialect, warnings: _, placeOf: __, decrypted: ___, unsetVariables: ____, ...content } = model
  const written = file.write?.(content) as Readonly<Record<string, Readonly<Record<string, unknown>> | undefined>>
  const sections = Object.entries(written).filter(
    ([key, section]) => key !== 'version' && (typeof section !== 'object' || Object.keys(section).length > 0),
  )
  return { ...(dialect === 'stack' ? { version: VERSION } : {}), ...Object.fromEntries(sections) }
}

/**
 * Serializes the model as a normalized stack file, which loads to the same model if nothing was decrypted. Dollars are
 * escaped, unless `hasVariables` says that the model's variables are unexpanded.
 */
export function writeStack(model: StackModel, { hasVariables = false, asJson = false } = {}): string {
  const content = stackDocument(model)
  const written = hasVariables ? structuredClone(content) : escaped(content)
  for (const path of model.decrypted ?? []) hide(written, path)
  return asJson ? `${JSON.stringify(written, undefined, 2)}\n` : writeYaml(written)
}

/** Replaces the value at a key path with HIDDEN. If the path meets a list or scalar early, that is hidden whole. */
function hide(value: unknown, [key = '', ...rest]: readonly string[]): void {
  const mapping = value as Record<string, unknown>
  if (!Object.hasOwn(mapping, key) || key === 'version') return
  const member = mapping[key]
  const isMapping = typeof member === 'object' && member !== null && !Array.isArray(member)
  if (rest.length > 0 && isMapping) hide(member, rest)
  else mapping[key] = HIDDEN
}

/** Doubles literal dollars. */
function escaped(value: unknown): unknown {
  if (typeof value === 'string') return value.replaceAll('$', '$$$$')
  if (Array.isArray(value)) return value.map(escaped)
  if (typeof value !== 'object' || value === null) return value
  return Object.fromEntries(Object.entries(value).map(([key, member]) => [key, escaped(member)]))
}
