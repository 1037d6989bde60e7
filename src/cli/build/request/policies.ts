import { existsSync } from 'node:fs'
import type { SourceRules } from '../../../api/generated/buildkit/policy.ts'
import { decodeOrThrow } from '../../../base/text/decode-text.ts'
import { messageOf, ShoalError } from '../../../base/errors.ts'
import type { Environment } from '../../../client/environment.ts'
import { badUsage } from '../../command/parse.ts'
import { readNamedFile } from '../../files.ts'
import type { BuildFlags } from '../build-flags.ts'
import { defaultDockerfile } from './inputs.ts'

/** The environment variable that names a source policy file, which the daemon applies to a build's sources. */
export const SOURCE_POLICY_VARIABLE = 'EXPERIMENTAL_BUILDKIT_SOURCE_POLICY'

/**
 * Rejects Rego policies, which are not evaluated: ignoring one would allow forbidden sources.
 * @throws `not-supported`
 */
export function refuseRego(path: string, flags: Pick<BuildFlags, 'file' | 'policy'>): void {
  const [enabledPolicy] = flags.policy.filter(text => !/^disabled=(1|t|true)$/i.test(text))
  const file = `${flags.file || defaultDockerfile(path)}.rego`
  if (enabledPolicy === undefined && (flags.policy.length > 0 || !existsSync(file))) return
  throw new ShoalError(
    'not-implemented',
    'not-supported',
    `${enabledPolicy === undefined ? file : `--policy ${enabledPolicy}`}: ` +
      `shoal build does not evaluate Rego policies; ` +
      'use docker buildx build, or build without them by --policy disabled=true',
  )
}

/** Reads the file that `SOURCE_POLICY_VARIABLE` names; undefined if the variable is unset. @throws `bad-usage` */
export function readSourcePolicy(environment: Environment): SourceRules | undefined {
  const path = environment[SOURCE_POLICY_VARIABLE]
  if (!path) return undefined
  const bytes = readNamedFile(path)
  try {
    const { version = 0, rules = [] } = fieldsOf(JSON.parse(decodeOrThrow(bytes)), 'version', 'rules')
    return { version: Number(version), rules: (rules as readonly unknown[]).map(readRule) }
  } catch (error) {
    throw badUsage(`${SOURCE_POLICY_VARIABLE}: ${path} is not a policy in JSON: ${messageOf(error)}`)
  }
}

function readRule(rule: unknown): SourceRules['rules'][number] {
  const { action, selector, updates } = fieldsOf(rule, 'action', 'selector', 'updates')
  const {
    identifier,
    match_type: match,
    constraints = [],
  } = fieldsOf(selector, 'identifier', 'match_type', 'constraints')
  const { identifier: replacement, attrs = {} } = fieldsOf(updates ?? {}, 'identifier', 'attrs')
  return {
    action: parseEnum(action, 'ALLOW', 'DENY', 'CONVERT'),
    selector: {
      identifier: textOf(identifier),
      matchType: parseEnum(match, 'WILDCARD', 'EXACT', 'REGEX'),
      constraints: (constraints as readonly unknown[])
        .map(constraint => fieldsOf(constraint, 'key', 'value', 'condition'))
        .map(({ key, value, condition }) => ({
          key: textOf(key),
          value: textOf(value),
          condition: parseEnum(condition, 'EQUAL', 'NOTEQUAL', 'MATCHES'),
        })),
    },
    updates:
      updates === undefined
        ? undefined
        : {
            identifier: textOf(replacement),
            attrs: Object.fromEntries(Object.entries(attrs as object).map(([key, value]) => [key, textOf(value)])),
          },
  }
}

/** An unknown field is refused: a misspelled one would make a rule allow what it should deny. */
function fieldsOf<Name extends string>(value: unknown, ...names: readonly Name[]): Partial<Record<Name, unknown>> {
  if (typeof value !== 'object' || value === null) throw new Error(`expected an object with ${names.join(', ')}`)
  const fields = Object.entries(value).map(([name, field]) => [name.toLowerCase(), field ?? undefined] as const)
  const [unknown] = fields.find(([name]) => !names.includes(name as Name)) ?? []
  if (unknown !== undefined) throw new Error(`unknown field "${unknown}"`)
  return Object.fromEntries(fields) as Partial<Record<Name, unknown>>
}

/** Parses an enum value, given by name or by number. An absent value means the first one. */
function parseEnum(value: unknown = 0, ...names: readonly string[]): number {
  const found = names.findIndex((name, at) => value === name || value === at)
  if (found < 0) throw new Error(`${JSON.stringify(value)} is not one of ${names.join(', ')}`)
  return found
}

function textOf(value: unknown = ''): string {
  if (typeof value !== 'string') throw new Error(`${JSON.stringify(value)} is not a text`)
  return value
}
