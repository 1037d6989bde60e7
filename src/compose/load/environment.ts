import type { Named } from '../model-parts.ts'
import type { Budget } from './budget.ts'
import type { Decrypted } from './decrypted.ts'
import { dotEnvText, rawEnvText, sizeOfEnvText, type EnvLine, type EnvRules } from './env-text.ts'
import type { Faults } from './faults.ts'
import type { EnvFileSource, ServiceSource } from './keys/service-keys.ts'
import type { TextFiles } from './text-files.ts'
import type { Lookup } from './variables.ts'

export type Environment = Readonly<Record<string, string | undefined>>

export interface EnvSources {
  readonly files: TextFiles
  readonly faults: Faults
  readonly budget: Budget
  readonly decrypted: Decrypted
}

/** Adds variables from files in Compose's syntax, without overriding existing ones. */
export function withEnvFiles(
  environment: Environment,
  paths: readonly string[],
  { files, faults, budget, decrypted }: EnvSources,
): Environment {
  let result = environment
  for (const path of paths) {
    const added: Record<string, string> = {}
    const text = files.text(path, faults)
    if (text === undefined) continue
    const start = { file: files.displayPath(path), line: 1, column: 1 }
    budget.spend({ values: 1, bytes: text.length }, 'environment files', start)
    const lookup = (name: string, earlierVariables: Lookup): string | undefined =>
      budget.spendOnVariable(environment[name] ?? earlierVariables(name) ?? result[name], start)
    const rules = { lookup, ...warningsIn(start.file, faults) }
    const lines = decrypted.lines(path, text, faults, (plain, report) => dotEnvText(plain, { ...rules, report }))
    for (const { name, value } of lines) {
      const found = value ?? environment[name]
      if (found !== undefined) added[name] = found
    }
    // Later files override earlier ones, and the shell overrides all files.
    result = { ...result, ...added, ...environment }
  }
  return result
}

/**
 * Merges `env_file` and `environment`, and reads variables without a value from the client's environment. Like `docker
 * stack deploy`, the `stack` dialect does so for empty values too, and takes `env_file` values literally.
 */
export function serviceEnvironment(
  service: ServiceSource,
  clientEnv: Environment,
  dialect: 'stack' | 'compose',
  sources: EnvSources,
): Named<string | null> | undefined {
  if (service.env_file === undefined && service.environment === undefined) return undefined
  const members = new Map<string, string | null>()
  const overriding: Lookup = name => clientEnv[name] ?? service.environment?.[name] ?? undefined
  for (const file of service.env_file ?? []) {
    for (const { name, value } of envFileLines(file, overriding, members, dialect, sources)) {
      const found = value ?? sources.budget.spendOnVariable(clientEnv[name])
      if (found !== undefined) members.set(name, found)
      else if (dialect === 'stack') members.set(name, null)
    }
  }
  for (const [name, value] of Object.entries(service.environment ?? {})) members.set(name, value)
  const needsClientValue = (value: string | null): boolean => value === null || (dialect === 'stack' && value === '')
  return Object.fromEntries(
    [...members].map(([name, value]) => [
      name,
      needsClientValue(value) ? (sources.budget.spendOnVariable(clientEnv[name]) ?? value) : value,
    ]),
  )
}

/** @param overriding the variables that take precedence over those of the files, where a value refers to one */
function envFileLines(
  file: EnvFileSource,
  overriding: Lookup,
  earlierVariables: ReadonlyMap<string, string | null>,
  dialect: 'stack' | 'compose',
  { files, faults, budget, decrypted }: EnvSources,
): readonly EnvLine[] {
  const text = files.text(file.path, faults, { isOptional: file.required === false })
  if (text === undefined) return []
  const start = { file: files.displayPath(file.path), line: 1, column: 1 }
  budget.spend(sizeOfEnvText(text), 'environment files', start)
  return decrypted.lines(file.path, text, faults, (plain, report) => {
    if (dialect === 'stack') return warnOfLiteralSyntax(rawEnvText(plain, report), start.file, faults)
    if (file.format === 'raw') return rawEnvText(plain, report)
    const warnings = warningsIn(start.file, faults)
    const lookup: EnvRules['lookup'] = (name, inFile, line) => {
      const [outer, own] = [overriding(name), inFile(name) ?? earlierVariables.get(name) ?? undefined]
      if (outer !== undefined && own !== undefined && outer !== own)
        warnings.warn(
          line,
          `$${name} is that of the shell, .env or "environment", as in Compose, and not that of the env_file; ` +
            'rename one of them, or write the value out',
        )
      return budget.spendOnVariable(outer ?? own, start)
    }
    return dotEnvText(plain, { lookup, report, ...warnings })
  })
}

/** Warns of quotes, trailing comments and variables, which `docker stack deploy` keeps literally in the value. */
function warnOfLiteralSyntax(lines: readonly EnvLine[], file: string, faults: Faults): readonly EnvLine[] {
  for (const { name, value = '', line } of lines) {
    const kept = LITERAL_SYNTAX.find(([pattern]) => pattern.test(value))?.[1]
    if (kept !== undefined)
      faults.warn(
        { file, line, column: 1 },
        [],
        `the value of ${name} has the ${kept} in it, as for docker stack deploy`,
      )
  }
  return lines
}

const LITERAL_SYNTAX: readonly (readonly [pattern: RegExp, what: string])[] = [
  [/^(["']).*\1\s*$|^(?:"[^"]*|'[^']*)$/, 'quotes'],
  [/\s#/, 'comment'],
  [/\$\{\w+\}/, 'variable'],
]

function warningsIn(file: string, faults: Faults): Pick<EnvRules, 'warn' | 'warnUnset'> {
  return {
    warn: (line, message) => faults.warn({ file, line, column: 1 }, [], message),
    warnUnset: (line, message) => faults.warnUnset({ file, line, column: 1 }, [], message, 'env-file'),
  }
}
