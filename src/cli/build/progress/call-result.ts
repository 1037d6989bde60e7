import { print, printError, type CliContext } from '../../cli-context.ts'
import { badValue, parseBooleanField, pairsOf } from '../../container/values.ts'
import { renderTable } from '../../output/table.ts'
import type { BuildFlags } from '../build-flags.ts'
import { sourceExcerpt, type Ranges, type Source } from './source-excerpt.ts'

/** A frontend subrequest (--call, --check), which inspects the Dockerfile instead of building it. */
export interface Call {
  readonly name: string
  readonly isJson: boolean
  readonly ignoresStatus: boolean
}

interface Location {
  readonly sourceIndex?: number
  readonly ranges?: Ranges
}
interface Row {
  readonly name?: string
  readonly description?: string
  readonly value?: string
  readonly version?: string
  readonly required?: boolean
  readonly default?: boolean
}
interface Outline extends Row {
  readonly args?: readonly Row[] | null
  readonly secrets?: readonly Row[] | null
  readonly ssh?: readonly Row[] | null
}
interface LintResult {
  readonly warnings?: readonly { ruleName: string; url?: string; detail?: string; location?: Location }[] | null
  readonly sources?: readonly Source[] | null
  readonly buildError?: { readonly message: string; readonly location?: Location }
}

/** Reads --check, or a --call such as "outline,format=json". Undefined for a build. @throws `bad-usage` */
export function readCall({ check, call = 'build' }: Pick<BuildFlags, 'check' | 'call'>): Call | undefined {
  let [name, isJson, ignoresStatus] = ['build', false, false]
  for (const [key, value] of pairsOf('call', call)) {
    if (value === undefined) name = key || 'build'
    else if (key === 'format') isJson = value === 'json'
    else if (key === 'ignorestatus') ignoresStatus = parseBooleanField('call', key, value)
    else throw badValue('call', call, 'it is check, outline or targets, and may have format=json and ignorestatus=true')
  }
  if (check || name === 'check') name = 'lint'
  return name === 'build' ? undefined : { name, isJson, ignoresStatus }
}

/** Prints the result of --call or --check. @returns false, with the exit status set, if the check failed */
export function printCallResult(
  context: CliContext,
  call: Call,
  result: Readonly<Record<string, Uint8Array>>,
): boolean {
  const text = (name: string): string => Buffer.from(result[name] ?? []).toString()
  const json: unknown = JSON.parse(text('result.json') || '{}')
  print(context, call.isJson ? text('result.json') : (textOf(call.name, json) ?? text('result.txt')))
  const lint = call.name === 'lint' ? (json as LintResult) : {}
  const { buildError } = lint
  if (buildError !== undefined)
    printError(context, [`ERROR: ${buildError.message}`, ...excerptAt(lint, buildError.location)].join('\n'))
  const status = buildError !== undefined ? 1 : call.ignoresStatus ? 0 : Number(text('result.statuscode'))
  if (status !== 0) context.setExitCode(status)
  return status === 0
}

function textOf(name: string, json: unknown): string | undefined {
  if (name === 'lint') return lintText(json as LintResult)
  if (name === 'outline') return outlineText(json as Outline)
  if (name === 'targets')
    return table(['TARGET', 'DESCRIPTION'], (json as { readonly targets?: readonly Row[] }).targets, row => [
      `${row.name ?? ''}${row.default === true ? ' (default)' : ''}`.trim(),
      row.description,
    ])
  if (name !== 'subrequests.describe') return undefined
  return table(['NAME', 'VERSION', 'DESCRIPTION'], json as readonly Row[], row => [
    row.name?.replace(/^frontend\./, ''),
    row.version,
    row.description,
  ])
}

function lintText(lint: LintResult): string {
  const line = ({ location }: { readonly location?: Location }): number => location?.ranges?.[0]?.start?.line ?? 0
  const warnings = (lint.warnings ?? []).toSorted((one, other) => line(one) - line(other))
  if (warnings.length === 0) return lint.buildError === undefined ? 'Check complete, no warnings found.' : ''
  return [
    `Check complete, ${warnings.length} ${warnings.length === 1 ? 'warning has' : 'warnings have'} been found!`,
    ...warnings.flatMap(({ ruleName, url, detail = '', location }) => [
      `\nWARNING: ${ruleName}${url ? ` - ${url}` : ''}`,
      detail,
      ...excerptAt(lint, location),
    ]),
  ].join('\n')
}

function excerptAt({ sources }: LintResult, { sourceIndex = 0, ranges }: Location = {}): readonly string[] {
  return sourceExcerpt(sources?.[sourceIndex], ranges)
}

function outlineText({ name, description, args, secrets, ssh }: Outline): string {
  const mount = (row: Row): readonly (string | undefined)[] => [row.name, row.required === true ? 'true' : '']
  const heading = description
    ? `TARGET:      ${name || '(default)'}\nDESCRIPTION: ${description}`
    : name && `TARGET: ${name}`
  return [
    heading,
    table(['BUILD ARG', 'VALUE', 'DESCRIPTION'], args, row => [row.name, row.value, row.description]),
    table(['SECRET', 'REQUIRED'], secrets, mount),
    table(['SSH', 'REQUIRED'], ssh, mount),
  ]
    .filter(Boolean)
    .join('\n\n')
}

function table(
  headings: readonly string[],
  rows: readonly Row[] | null | undefined,
  cells: (row: Row) => readonly (string | undefined)[],
): string {
  const texts = (rows ?? []).map(row => cells(row).map(cell => cell ?? ''))
  return texts.length === 0 ? '' : renderTable(headings, texts, 0)
}
