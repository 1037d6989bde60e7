import { parseReference } from '../../../src/api/engine/image-reference.ts'
import { messageOf, ShoalError } from '../../../src/base/errors.ts'
import { badDockerfile } from '../dockerfile-error.ts'
import type { FromNode } from '../dockerfile-stages.ts'
import { expandWord, watched } from '../expand-word.ts'
import type { GlobalArguments } from '../global-arguments.ts'
import { hintFor, type Report } from './finding.ts'

/** Parses "linux/arm64" or "arm64". @throws if the text is not a platform */
export type ReadPlatform = (text: string) => { readonly os: string; readonly architecture: string }

export interface FromLint {
  readonly globals: GlobalArguments
  readonly escape: string
  readonly readPlatform: ReadPlatform
  readonly report: Report
}

/** A name has at most 255 characters, beside its tag and digest. */
const REFERENCE_LENGTH_MAX = 600

/**
 * Lints a FROM.
 * @returns the name of the base image or stage
 * @throws `bad-dockerfile` for an empty name or an invalid platform
 */
export function lintFrom(from: FromNode, lint: FromLint): string {
  const { image, platform } = from.instruction
  const { text: base } = expand(image, from, lint)
  if (base === '') throw badDockerfile(`base name (${image}) should not be blank`)
  if (platform !== undefined) lintPlatform(platform, from, lint)
  return base
}

/** Why a name is not a valid image reference; undefined if it is valid. */
export function referenceProblem(name: string): string | undefined {
  if (name.length > REFERENCE_LENGTH_MAX) return 'repository name must not be more than 255 characters'
  try {
    parseReference(name)
    return undefined
  } catch (error) {
    return messageOf(error)
  }
}

/** @throws `bad-dockerfile` */
export function checkImageName(name: string): void {
  const problem = referenceProblem(name)
  if (problem !== undefined) throw badDockerfile(`failed to parse stage name ${JSON.stringify(name)}: ${problem}`)
}

function lintPlatform(written: string, from: FromNode, lint: FromLint): void {
  const { globals, report } = lint
  const { text, used } = expand(written, from, lint)
  if (used.size === 1 && used.get('TARGETPLATFORM') === text)
    report(
      'RedundantTargetPlatform',
      from.node,
      `Setting platform to predefined ${written} in FROM is redundant as this is the default behavior`,
    )
  const failure = (problem: string): ShoalError => {
    const [unknown] = [...used].find(([, value]) => value === undefined) ?? []
    return badDockerfile(problem + (unknown === undefined ? '' : hintFor(unknown, globals.args.globalNames(), '')))
  }
  if (text === '') throw failure(`empty platform value from expression ${written}`)
  let platform: ReturnType<ReadPlatform>
  try {
    platform = lint.readPlatform(text)
  } catch (error) {
    throw failure(`failed to parse platform ${written}: ${messageOf(error)}`)
  }
  const { name = '' } = from.instruction
  if (used.size === 0 && !name.includes(platform.os) && !name.includes(platform.architecture))
    report(
      'FromPlatformFlagConstDisallowed',
      from.node,
      `FROM --platform flag should not use constant value ${JSON.stringify(text)}`,
    )
}

function expand(
  word: string,
  { node }: FromNode,
  { globals: { args, declared }, escape, report }: FromLint,
): { readonly text: string; readonly used: ReadonlyMap<string, string | undefined> } {
  const used = new Map<string, string | undefined>()
  const text = expandWord(
    word,
    watched(args.globals(), (name, value) => used.set(name, value)),
    escape,
  )
  function* known(): Iterable<string> {
    yield* args.globalNames()
    yield* declared.keys()
  }
  for (const [name, value] of used)
    if (value === undefined && !declared.has(name))
      report('UndefinedArgInFrom', node, () => `FROM argument '${name}' is not declared${hintFor(name, known(), '')}`)
  return { text, used }
}
