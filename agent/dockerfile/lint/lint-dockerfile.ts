import { parseReference } from '../../../src/api/engine/image-reference.ts'
import type { ImageConfig } from '../../../src/api/engine/engine-json.ts'
import { similar } from '../../../src/base/closest.ts'
import { messageOf, ShoalError } from '../../../src/base/errors.ts'
import {
  reachableStages,
  readStages,
  stageIndex,
  type FromNode,
  type ReadDockerfile,
  type ReadNode,
  type ReadStage,
} from '../dockerfile-stages.ts'
import { expandWord } from '../expand-word.ts'
import {
  globalArguments,
  platformArguments,
  UsedVariables,
  type BuildTarget,
  type GlobalArguments,
} from '../global-arguments.ts'
import { parseDockerfile, type DockerfileNode, type ParsedDockerfile } from '../parse-dockerfile.ts'
import { locationOf, type SourceLocation } from '../source-location.ts'
import { plainWords } from '../split-instruction.ts'
import { readCheckOptions, runs, withComments, type CheckOptions } from './check-options.ts'
import { commandOf, MISTYPED_LETTERS, type Finding, type Report } from './finding.ts'
import { lintStage, type LintedStage } from './lint-stage.ts'
import { RULES, ruleUrl } from './rules.ts'

/** A base image, as far as rules need it. */
export interface BaseImage {
  readonly config: ImageConfig
  /** "linux/amd64" */
  readonly platform: string
}

export interface LintContext extends BuildTarget {
  readonly buildArgs: Readonly<Record<string, string | undefined>>
  /** Checks all stages, as `--check` without a target does; otherwise only those that the build needs. */
  readonly allStages: boolean
  /** Whether a .dockerignore without exceptions ("!") leaves this path of the context out. */
  readonly isIgnored?: (path: string) => boolean
  /** Undefined for an image that is not on this host: rules that depend on its configuration are not checked then. */
  readonly baseImage?: (name: string) => BaseImage | undefined
}

export interface LintResult {
  readonly findings: readonly Finding[]
  /** Why the Dockerfile can't be built: a mistake in it, or findings with `# check=error=true`. */
  readonly error?: { readonly message: string; readonly location: SourceLocation }
}

/** Checks a Dockerfile by BuildKit's rules. Mistakes are part of the result. */
export function lintDockerfile(text: string, context: LintContext): LintResult {
  const findings: Finding[] = []
  try {
    const parsed = parseDockerfile(text)
    const options = readCheckOptions(context.buildArgs['BUILDKIT_DOCKERFILE_CHECK'] ?? parsed.check)
    const reportFor =
      (own: CheckOptions): Report =>
      (ruleName, node, detail) => {
        if (runs(ruleName, own))
          findings.push({
            ruleName,
            description: RULES[ruleName].description,
            url: ruleUrl(ruleName),
            detail,
            location: locationOf(node),
          })
      }
    const report = reportFor(options)
    const atNode = (node: DockerfileNode): Report => reportFor(withComments(options, node.comments))
    lintFile(parsed, { report, atNode, context })
    const names = [...new Set(findings.map(({ ruleName }) => ruleName))]
    if (!options.isError || names.length === 0) return { findings }
    return {
      findings,
      error: { message: `lint violation found for rules: ${names.join(', ')}`, location: { ranges: [] } },
    }
  } catch (error) {
    if (!(error instanceof ShoalError)) throw error
    return { findings, error: { message: messageOf(error), location: placeOf(error) } }
  }
}

interface Reports {
  readonly report: Report
  /** For an instruction, whose comments may skip rules. */
  readonly atNode: (node: DockerfileNode) => Report
  readonly context: LintContext
}

function lintFile(parsed: ParsedDockerfile, reports: Reports): void {
  const { report, atNode, context } = reports
  for (const node of parsed.nodes)
    if (node.hasEmptyLine)
      report(
        'NoEmptyContinuation',
        { ...node, line: node.lastTextLine, endLine: node.lastTextLine },
        'Empty continuation line',
      )
  const read = readStages(parsed, each => lintNode(each, atNode(each.node)))
  lintStageNames(read.stages, report)
  lintCasing(read.stages, report)
  const { escape } = parsed
  const predefined = platformArguments(context)
  const defaults = globalArguments(read.globals, predefined, {}, escape).values
  for (const { from } of read.stages)
    if (!isReference(expandWord(from.instruction.image, defaults, escape)))
      report(
        'InvalidDefaultArgInFrom',
        from.node,
        `Default value for ARG ${from.instruction.image} results in empty or invalid base image name`,
      )
  const globals = globalArguments(read.globals, predefined, context.buildArgs, escape)
  const bases = read.stages.map(({ from }) => lintFrom(from, globals, escape, atNode(from.node)))
  lintInstructions(read, bases, globals, { ...reports, escape })
}

/** Rules that need only the instruction itself. */
function lintNode({ node, instruction }: ReadNode, report: Report): void {
  if (instruction.kind === 'maintainer')
    report('MaintainerDeprecated', node, 'Maintainer instruction is deprecated in favor of using label')
  if (instruction.kind === 'from') {
    const [, as = '', name = ''] = plainWords(node.rest)
    const command = commandOf(node)
    if (name !== name.toLowerCase()) report('StageNameCasing', node, `Stage name '${name}' should be lowercase`)
    if ((command === command.toLowerCase() && as !== as.toLowerCase()) || (isUpper(command) && !isUpper(as)))
      report('FromAsCasing', node, `'${as}' and '${command}' keywords' casing do not match`)
    if (instruction.name !== undefined) lintDescription('FROM', [instruction.name], node, report)
  }
  if (instruction.kind === 'arg')
    lintDescription(
      'ARG',
      instruction.args.map(([name]) => name),
      node,
      report,
    )
}

function lintDescription(keyword: string, names: readonly string[], node: DockerfileNode, report: Report): void {
  const comment = node.comments.at(-1)
  if (comment === undefined || names.includes(comment.split(' ', 1)[0] ?? '')) return
  const name = names.length > 1 ? '<arg_key>' : names[0]
  report(
    'InvalidDefinitionDescription',
    node,
    `Comment for ${keyword} should follow the format: \`# ${name ?? ''} <description>\``,
  )
}

function lintStageNames(stages: readonly ReadStage[], report: Report): void {
  const seen = new Set<string>()
  for (const { from } of stages) {
    const { name } = from.instruction
    if (name === undefined) continue
    if (name === 'context' || name === 'scratch')
      report('ReservedStageName', from.node, `Stage name should not use the same name as reserved stage "${name}"`)
    if (seen.has(name))
      report('DuplicateStageName', from.node, `Duplicate stage name "${name}", stage names should be unique`)
    seen.add(name)
  }
}

function lintCasing(stages: readonly ReadStage[], report: Report): void {
  const nodes = stages.flatMap(({ from, instructions }) => [from.node, ...instructions.map(({ node }) => node)])
  const commands = nodes.map(commandOf)
  const lower = commands.filter(command => command === command.toLowerCase()).length
  const isLower = lower > commands.filter(isUpper).length
  for (const node of nodes) {
    const command = commandOf(node)
    if (command !== (isLower ? command.toLowerCase() : command.toUpperCase()))
      report(
        'ConsistentInstructionCasing',
        node,
        `Command '${command}' should match the case of the command majority (${isLower ? 'lowercase' : 'uppercase'})`,
      )
  }
}

/** @returns the name of the base image or stage. @throws `bad-dockerfile` for an empty one */
function lintFrom({ node, instruction }: FromNode, globals: GlobalArguments, escape: string, report: Report): string {
  const known = [...new Set([...globals.values.keys(), ...globals.declared.keys()])]
  const expand = (word: string): { readonly text: string; readonly used: UsedVariables } => {
    const used = new UsedVariables(globals.values)
    const text = expandWord(word, used, escape)
    for (const name of used.unknown) {
      if (known.includes(name)) continue
      const hint = similar(name, known, MISTYPED_LETTERS)
      report(
        'UndefinedArgInFrom',
        node,
        `FROM argument '${name}' is not declared${hint === undefined ? '' : ` (did you mean ${hint}?)`}`,
      )
    }
    return { text, used }
  }
  const { text: base } = expand(instruction.image)
  if (base === '')
    throw new ShoalError('invalid-argument', 'bad-dockerfile', `base name (${instruction.image}) should not be blank`, {
      cause: node,
    })
  if (instruction.platform === undefined) return base
  const { text, used } = expand(instruction.platform)
  if (used.known.size === 1 && used.unknown.size === 0 && used.known.has('TARGETPLATFORM'))
    if (text === globals.values.get('TARGETPLATFORM'))
      report(
        'RedundantTargetPlatform',
        node,
        `Setting platform to predefined ${instruction.platform} in FROM is redundant as this is the default behavior`,
      )
  const isConstant = used.known.size + used.unknown.size === 0
  const [os = '', architecture = os] = text.split('/')
  const { name = '' } = instruction
  if (isConstant && !name.includes(os) && !name.includes(architecture))
    report(
      'FromPlatformFlagConstDisallowed',
      node,
      `FROM --platform flag should not use constant value ${JSON.stringify(text)}`,
    )
  if (text.split('/').includes('')) {
    const hint = [...used.unknown].map(name => similar(name, known, MISTYPED_LETTERS)).find(each => each !== undefined)
    const problem =
      text === ''
        ? `empty platform value from expression ${instruction.platform}`
        : `failed to parse platform ${instruction.platform}: "" is an invalid component of ${JSON.stringify(text)}`
    throw new ShoalError(
      'invalid-argument',
      'bad-dockerfile',
      `${problem}${hint === undefined ? '' : ` (did you mean ${hint}?)`}`,
      { cause: node },
    )
  }
  return base
}

function lintInstructions(
  { stages }: ReadDockerfile,
  bases: readonly string[],
  globals: GlobalArguments,
  { report, atNode, context, escape }: Reports & { readonly escape: string },
): void {
  const wanted = context.stage === '' ? stages.length - 1 : stageIndex(stages, context.stage)
  const reachable = reachableStages(stages, wanted, stage => bases[stages.indexOf(stage)] ?? '')
  const results: LintedStage[] = []
  for (const [index, stage] of stages.entries()) {
    const name = bases[index] ?? ''
    const earlier = results[stageIndex(stages, name, index)]
    const image = earlier === undefined && name !== 'scratch' ? context.baseImage?.(name) : undefined
    const isHere = context.allStages || reachable.has(index)
    if (image !== undefined && isHere && stage.from.instruction.platform === undefined)
      if (image.platform !== context.targetPlatform)
        report(
          'InvalidBaseImagePlatform',
          stage.from.node,
          `Base image ${name} was pulled with platform ${JSON.stringify(image.platform)}, expected ` +
            `${JSON.stringify(context.targetPlatform)} for current build`,
        )
    const base = earlier ?? { config: image?.config, isUnknown: image === undefined && name !== 'scratch' }
    results.push(
      lintStage(stage, base, {
        globals,
        given: context.buildArgs,
        escape,
        isIgnored: context.isIgnored,
        reportFor: isHere ? atNode : () => () => undefined,
      }),
    )
  }
}

function isUpper(text: string): boolean {
  return text === text.toUpperCase()
}

function isReference(name: string): boolean {
  try {
    parseReference(name)
    return true
  } catch {
    return false
  }
}

/** Line of an error: that of its instruction, or the one in its message. */
function placeOf({ cause, message }: ShoalError): SourceLocation {
  const node = cause as DockerfileNode | undefined
  if (typeof node?.line === 'number') return locationOf(node)
  const line = Number(/ line (\d+):/.exec(message)?.[1] ?? 0)
  return line === 0 ? { ranges: [] } : locationOf({ line, endLine: line })
}
