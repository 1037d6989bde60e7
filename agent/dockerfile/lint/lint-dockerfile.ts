import type { ImageConfig } from '../../../src/api/engine/engine-json.ts'
import { messageOf, ShoalError } from '../../../src/base/errors.ts'
import { directiveOf } from '../directives.ts'
import { dockerfileError } from '../dockerfile-error.ts'
import { readStages, sourcesOf, type FromNode, type ReadDockerfile } from '../dockerfile-stages.ts'
import { expandWord } from '../expand-word.ts'
import { globalArguments, type DescribedBuild, type GlobalArguments } from '../global-arguments.ts'
import { parseDockerfile, type DockerfileNode, type ParsedDockerfile } from '../parse-dockerfile.ts'
import { locationOf, type SourceLocation } from '../source-location.ts'
import { baseIndexes, reachableStages, targetIndex } from '../stage-graph.ts'
import type { Finding, Report } from './finding.ts'
import { checkImageName, lintFrom, referenceProblem, type ReadPlatform } from './lint-from.ts'
import { lintStage, type LintedStage, type StageLint } from './lint-stage.ts'
import { lintCasing, lintNode, lintStageNames } from './lint-wording.ts'
import { RULES, ruleUrl, type RuleName } from './rules.ts'

/** Limit on findings; further ones are left out. */
const FINDINGS_MAX = 500

/** A base image, as far as rules need it. */
export interface BaseImage {
  readonly config: ImageConfig
  /** "linux/amd64" */
  readonly platform: string
}

export interface LintContext extends DescribedBuild, Pick<StageLint, 'isIgnored' | 'checkMount'> {
  /** Checks all stages, as `--check` without a target does; otherwise only those that the build needs. */
  readonly allStages: boolean
  readonly readPlatform: ReadPlatform
  /** Undefined for an image that is not on this host: rules that depend on its configuration are not checked then. */
  readonly baseImage?: (name: string) => BaseImage | undefined
}

export interface LintResult {
  readonly findings: readonly Finding[]
  /** Why the Dockerfile can't be built: a mistake in it, or findings with `# check=error=true`. */
  readonly error?: { readonly message: string; readonly location: SourceLocation }
  /**
   * The error to fail a build with early. Excludes errors inside a stage, which may depend on an unpulled base image.
   */
  readonly refusal?: ShoalError
}

/** Checks a Dockerfile by BuildKit's rules. Errors in it are returned, not thrown. */
export function lintDockerfile(text: string, context: LintContext): LintResult {
  return new Linter(context).run(text)
}

class Linter {
  readonly #context: LintContext
  readonly #findings: Finding[] = []
  #options: CheckOptions = readCheckOptions('')
  /** The instruction that an error belongs to. */
  #node: DockerfileNode | undefined
  #isInStage = false

  constructor(context: LintContext) {
    this.#context = context
  }

  run(text: string): LintResult {
    const findings = this.#findings
    let failure: ShoalError | undefined
    try {
      this.#options = readCheckOptions(
        this.#context.buildArgs['BUILDKIT_DOCKERFILE_CHECK'] ?? directiveOf('check', text),
      )
      this.#lintFile(parseDockerfile(text))
    } catch (error) {
      if (!(error instanceof ShoalError)) throw error
      failure = error
    }
    const violation = this.#violation()
    const error = failure ?? violation
    if (error === undefined) return { findings }
    const refusal = this.#isInStage ? violation : error
    const location = failure === undefined ? { ranges: [] } : errorLocation(failure, this.#node)
    return { findings, error: { message: messageOf(error), location }, ...(refusal === undefined ? {} : { refusal }) }
  }

  #violation(): ShoalError | undefined {
    const names = [...new Set(this.#findings.map(({ ruleName }) => ruleName))]
    if (!this.#options.isError || names.length === 0) return undefined
    return new ShoalError('invalid-argument', 'bad-dockerfile', `lint violation found for rules: ${names.join(', ')}`)
  }

  #reportWith(options: CheckOptions): Report {
    return (ruleName, node, detail) => {
      if (!isRuleEnabled(ruleName, options) || this.#findings.length === FINDINGS_MAX) return
      this.#findings.push({
        ruleName,
        description: RULES[ruleName].description,
        url: ruleUrl(ruleName),
        detail: typeof detail === 'string' ? detail : detail(),
        location: locationOf(node),
      })
    }
  }

  /** Makes this the current instruction, and returns a reporter that honours its `# check=` comment. */
  #enterInstruction(node: DockerfileNode): Report {
    this.#node = node
    return this.#reportWith(withComments(this.#options, node.comments))
  }

  #lintFile(parsed: ParsedDockerfile): void {
    const { escape, nodes } = parsed
    const report = this.#reportWith(this.#options)
    for (const node of nodes.filter(({ hasEmptyLine }) => hasEmptyLine)) {
      const last = { ...node, line: node.lastTextLine, endLine: node.lastTextLine }
      report('NoEmptyContinuation', last, 'Empty continuation line')
    }
    const read = readStages(parsed, each =>
      lintNode(each, this.#reportWith(withComments(this.#options, each.node.comments))),
    )
    lintStageNames(read.stages, report)
    lintCasing(read.stages, report)
    const build = { ...this.#context, stage: this.#context.stage || (read.stages.at(-1)?.from.instruction.name ?? '') }
    lintDefaults(read, build, escape, report)
    const globals = globalArguments(read.globals, build, escape, node => (this.#node = node))
    const { readPlatform } = this.#context
    const names = read.stages.map(({ from }) =>
      lintFrom(from, { globals, escape, readPlatform, report: this.#enterInstruction(from.node) }),
    )
    this.#lintStages(read, names, globals, escape)
  }

  /** @param names the expanded FROM name of each stage */
  #lintStages({ stages }: ReadDockerfile, names: readonly string[], globals: GlobalArguments, escape: string): void {
    const context = this.#context
    const bases = baseIndexes(stages, names)
    this.#node = undefined
    const reachable = reachableStages(stages, targetIndex(stages, context.stage), bases)
    const stageNames = new Set(stages.map(({ from }) => from.instruction.name))
    for (const [index, { from, instructions }] of stages.entries()) {
      this.#node = from.node
      if (bases[index] === undefined) checkImageName(names[index] ?? '')
      for (const { node, instruction } of instructions) {
        this.#node = node
        // Skip names with variables: unlike BuildKit, Shoal's builder expands them in COPY --from.
        for (const name of sourcesOf(instruction))
          if (!stageNames.has(name.toLowerCase()) && !name.includes('$')) checkImageName(name)
      }
    }
    this.#isInStage = true
    const results = new Map<number | undefined, LintedStage>()
    const lint = { ...context, args: globals.args, escape, at: (node: DockerfileNode) => this.#enterInstruction(node) }
    for (const [index, stage] of stages.entries())
      if (context.allStages || reachable.has(index))
        results.set(
          index,
          lintStage(stage, results.get(bases[index]) ?? this.#lintBaseImage(names[index] ?? '', stage.from), lint),
        )
  }

  #lintBaseImage(name: string, { node, instruction }: FromNode): LintedStage {
    if (name === 'scratch') return { config: {}, isBaseUnknown: false }
    const { baseImage, targetPlatform } = this.#context
    const image = baseImage?.(name)
    const withoutVariant = (platform: string): string => platform.split('/', 2).join('/')
    if (
      image &&
      instruction.platform === undefined &&
      withoutVariant(image.platform) !== withoutVariant(targetPlatform)
    )
      this.#reportWith(this.#options)(
        'InvalidBaseImagePlatform',
        node,
        `Base image ${name} was pulled with platform ${JSON.stringify(image.platform)}, expected ` +
          `${JSON.stringify(targetPlatform)} for current build`,
      )
    return { config: image?.config ?? {}, isBaseUnknown: image === undefined }
  }
}

/** FROM names must be valid even without --build-arg. Errors are ignored, as ${x:?} fails on purpose. */
function lintDefaults(
  { globals, stages }: ReadDockerfile,
  build: DescribedBuild,
  escape: string,
  report: Report,
): void {
  try {
    const { args } = globalArguments(globals, { ...build, buildArgs: {} }, escape)
    for (const {
      node,
      instruction: { image },
    } of stages.map(({ from }) => from))
      if (referenceProblem(expandWord(image, args.globals(), escape)) !== undefined)
        report(
          'InvalidDefaultArgInFrom',
          node,
          `Default value for ARG ${image} results in empty or invalid base image name`,
        )
  } catch (error) {
    if (!(error instanceof ShoalError)) throw error
  }
}

/** Line of an error: that of its instruction, or the one in its message. */
function errorLocation({ message }: ShoalError, node: DockerfileNode | undefined): SourceLocation {
  if (node !== undefined) return locationOf(node)
  const line = Number(/^dockerfile parse error on line (\d+):/.exec(message)?.[1] ?? 0)
  return line === 0 ? { ranges: [] } : locationOf({ line, endLine: line })
}

/** Options of `# check=`: which rules are skipped, which experimental ones run, and whether findings fail the build. */
interface CheckOptions {
  readonly skip: readonly string[]
  readonly experimental: readonly string[]
  readonly isError: boolean
}

/** Reads "skip=RuleA,RuleB;error=true" or "skip=all". @throws `bad-dockerfile` */
function readCheckOptions(text: string): CheckOptions {
  const options = { skip: [] as readonly string[], experimental: [] as readonly string[], isError: false }
  for (const part of text.trim() === '' ? [] : text.split(';')) {
    const [, key = '', value = ''] = /^(\w+)\s*=(.*)$/s.exec(part.trim()) ?? []
    if (key === 'skip' || key === 'experimental') options[key] = knownNames(value)
    else if (key === 'error' && /^(1|t|true|0|f|false)$/i.test(value.trim()))
      options.isError = /^(1|t)/i.test(value.trim())
    else throw dockerfileError(`failed to parse check options: invalid check option ${JSON.stringify(part.trim())}`)
  }
  return options
}

/** Unknown rule names are ignored rather than refused, since a newer BuildKit may have them. */
function knownNames(list: string): readonly string[] {
  const names = new Set(list.split(',').map(name => name.trim()))
  return ['all', ...Object.keys(RULES)].filter(name => names.has(name))
}

/** The options for an instruction: a comment `# check=skip=…` before it adds to those of the file. */
function withComments(options: CheckOptions, comments: readonly string[]): CheckOptions {
  const inlineOptions = comments
    .map(comment => /^check\s*=\s*(\S+)/i.exec(comment)?.[1])
    .find(value => value !== undefined)
  if (inlineOptions === undefined) return options
  try {
    const { skip, experimental } = readCheckOptions(inlineOptions)
    return {
      ...options,
      skip: [...options.skip, ...skip],
      experimental: [...options.experimental, ...experimental],
    }
  } catch {
    return options
  }
}

function isRuleEnabled(rule: RuleName, { skip, experimental }: CheckOptions): boolean {
  return 'isExperimental' in RULES[rule]
    ? experimental.includes('all') || experimental.includes(rule)
    : !skip.includes('all') && !skip.includes(rule)
}
