import { resolve } from 'node:path'
import { decodeText } from '../../base/text/decode-text.ts'
import { splitPair } from '../../base/text/parse-values.ts'
import { badUsage } from '../command/parse.ts'
import { readNamedFile } from '../files.ts'

/** The working directory and environment of a command line. */
export interface ShellContext {
  readonly environment: Readonly<Record<string, string | undefined>>
  readonly folder: string
}

/**
 * Variables from files, then from flags. A name without a value takes it from this environment; in a file, it is
 * skipped if it is not set here.
 */
export function environmentOf(
  files: readonly string[],
  flags: readonly string[],
  { environment, folder }: ShellContext,
): readonly string[] {
  const withInheritedValue = (text: string): string | undefined => {
    const [name, value] = splitPair(text)
    if (value !== undefined) return text
    return environment[name] === undefined ? undefined : `${name}=${environment[name]}`
  }
  return [
    ...files.flatMap(file => readPairs(file, folder).flatMap(text => withInheritedValue(text) ?? [])),
    ...flags.map(text => {
      if (text === '' || text.startsWith('=')) throw badUsage(`invalid environment variable: ${text}`)
      return withInheritedValue(text) ?? text
    }),
  ]
}

export function labelsOf(files: readonly string[], flags: readonly string[], folder: string): readonly string[] {
  for (const text of flags) if (text === '' || text.startsWith('=')) throw badUsage(`invalid label: '${text}'`)
  return [...files.flatMap(file => readPairs(file, folder)), ...flags]
}

/** Lines `NAME=VALUE` or `NAME`, without comments and empty ones. */
function readPairs(file: string, folder: string): readonly string[] {
  const text = decodeText(readNamedFile(resolve(folder, file)))
  if (typeof text !== 'string') throw badUsage(`${file}:${text.line}:${text.column}: ${text.message}`)
  return text.split('\n').flatMap((full, at) => {
    const line = full.trimStart()
    if (line === '' || line.startsWith('#')) return []
    const [name] = splitPair(line)
    if (name === '') throw badUsage(`${file}:${at + 1}: the name before '=' is missing`)
    if (/\s/.test(name.trimEnd()) || name !== name.trimEnd())
      throw badUsage(`${file}:${at + 1}: the name '${name}' contains whitespace; use NAME=VALUE`)
    return [line]
  })
}
