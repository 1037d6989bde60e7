import type { ImageConfig } from '../../../src/api/engine/engine-json.ts'
import { hasCode, ShoalError } from '../../../src/base/errors.ts'
import { STEPS } from '../budget.ts'
import type { BuildArguments } from '../build-arguments.ts'
import { mountValues, type ParsedStage } from '../dockerfile-stages.ts'
import { expandDocument, expandWord, expandWords, watched, type Variables } from '../expand-word.ts'
import { splitPort } from '../exposed-ports.ts'
import type { CopyInstruction, Instruction } from '../instruction.ts'
import { applyMetadata, beginStage, PATH_LENGTH_MAX, type StageConfig } from '../metadata.ts'
import type { DockerfileNode } from '../parse-dockerfile.ts'
import { pathNames } from '../path-names.ts'
import type { ReadNode } from '../read-instruction.ts'
import { quotedWords } from '../split-instruction.ts'
import { commandOf, hintFor, type Report } from './finding.ts'

/** What later stages take over from a stage, or from its base image. */
export interface LintedStage {
  readonly config: ImageConfig
  /** The base image's configuration is unknown, so it may define more variables. */
  readonly isBaseUnknown: boolean
  /** The stage has used a variable that the unknown base may define, so apparent errors may be false. */
  readonly isGuessed?: boolean
  readonly args?: BuildArguments
  readonly hasWorkdir?: boolean
}

export interface StageLint {
  /** The global build arguments. */
  readonly args: BuildArguments
  readonly escape: string
  /** Whether a .dockerignore without exceptions ("!") leaves this path of the context out. */
  readonly isIgnored?: (path: string) => boolean
  /** @throws for a RUN --mount that the builder would refuse */
  readonly checkMount?: (option: string, expand: (word: string) => string) => unknown
  /** Called before each instruction is checked. Returns the reporter for it. */
  readonly at: (node: DockerfileNode) => Report
}

/** Checks the instructions of a stage in order. They change its variables and configuration as in a build. */
export function lintStage({ from, instructions }: ParsedStage, base: LintedStage, lint: StageLint): LintedStage {
  lint.at(from.node)
  const { stage, triggers } = beginStage({ config: base.config, author: '' }, lint.args.budget)
  const walk = new StageWalk(stage, base, lint)
  const { line, endLine } = from.node
  for (const { node, instruction } of triggers) walk.step({ node: { ...node, line, endLine }, instruction })
  for (const each of instructions) walk.step(each)
  return walk.result()
}

class StageWalk {
  readonly #lint: StageLint
  readonly #args: BuildArguments
  readonly #isBaseUnknown: boolean
  /** The last CMD, ENTRYPOINT and HEALTHCHECK so far, to report repeats: only the last of each takes effect. */
  readonly #lastNodeByKind = new Map<Instruction['kind'], DockerfileNode>()
  #stage: StageConfig
  #usedUnknownVariable: boolean
  #hasWorkdir: boolean

  constructor(stage: StageConfig, base: LintedStage, lint: StageLint) {
    this.#lint = lint
    this.#args = lint.args.forStage(base.args)
    this.#stage = stage
    this.#isBaseUnknown = base.isBaseUnknown
    this.#usedUnknownVariable = base.isGuessed === true
    this.#hasWorkdir = base.hasWorkdir === true
  }

  result(): LintedStage {
    const { config } = this.#stage
    return {
      config,
      isBaseUnknown: this.#isBaseUnknown,
      isGuessed: this.#usedUnknownVariable,
      args: this.#args,
      hasWorkdir: this.#hasWorkdir,
    }
  }

  step({ node, instruction }: ReadNode): void {
    const report = this.#lint.at(node)
    try {
      this.#check(instruction, node, report)
      this.#apply(instruction, this.#variables(node, instruction.kind === 'expose' ? undefined : report), node, report)
    } catch (error) {
      if (!this.#usedUnknownVariable || !(error instanceof ShoalError) || hasCode(error, 'dockerfile-too-large'))
        throw error
    }
  }

  #check(instruction: Instruction, node: DockerfileNode, report: Report): void {
    const { escape } = this.#lint
    const variables = this.#variables(node, undefined)
    const command = commandOf(node)
    const { kind } = instruction
    if (kind === 'cmd' || kind === 'entrypoint' || kind === 'healthcheck') this.#checkNotRepeated(kind, node, report)
    // A custom SHELL suppresses this warning. A base image whose configuration is unknown is assumed to set none, as
    // hardly any does.
    if ((kind === 'cmd' || kind === 'entrypoint') && instruction.command.shell && !this.#stage.config.Shell?.length)
      report(
        'JSONArgsRecommended',
        node,
        `JSON arguments recommended for ${command} to prevent unintended behavior related to OS signals`,
      )
    if ((kind === 'env' || kind === 'label') && quotedWords(node.rest, escape)[0]?.includes('=') === false)
      report(
        'LegacyKeyValueFormat',
        node,
        `"${command} key=value" should be used instead of legacy "${command} key value" format`,
      )
    if (kind === 'env')
      for (const [name] of instruction.pairs) lintSecret('ENV', expandWord(name, variables, escape), node, report)
    if (kind === 'arg') for (const [name] of instruction.args) lintSecret('ARG', name, node, report)
    if (kind === 'expose')
      for (const word of instruction.words.flatMap(each => expandWords(each, variables, escape)))
        lintPort(word, node, report)
  }

  #apply(instruction: Instruction, variables: Variables, node: DockerfileNode, report: Report): void {
    const { escape, checkMount } = this.#lint
    const expand = (word: string): string => expandWord(word, variables, escape)
    // Count the instruction against the limit on work for one Dockerfile. STEPS holds costs, not build steps.
    this.#args.budget.work(node.text.length * STEPS.character)
    let history = ''
    switch (instruction.kind) {
      case 'from':
        return
      case 'workdir':
        this.#workdir(expand(instruction.value), node, report)
        break
      case 'run':
        for (const option of instruction.mounts) {
          mountValues(option).forEach(value => expand(value))
          checkMount?.(option, expand)
        }
        break
      case 'copy':
      case 'add':
        this.#copy(instruction, variables, node, report)
        break
      default: {
        const applied = applyMetadata(this.#stage, instruction, { args: this.#args, escape, variables })
        this.#stage = applied.stage
        history = applied.history ?? applied.comment
      }
    }
    this.#args.noteHistory(history)
  }

  #workdir(path: string, node: DockerfileNode, report: Report): void {
    // Do not warn if the path may use a variable from a base image whose configuration is unknown: it may expand to an
    // absolute path.
    if (!this.#hasWorkdir && !path.startsWith('/') && !(this.#usedUnknownVariable && node.rest.includes('$')))
      report(
        'WorkdirRelativePath',
        node,
        `Relative workdir ${JSON.stringify(path)} can have unexpected results if the base image changes`,
      )
    this.#hasWorkdir = true
  }

  #copy(instruction: CopyInstruction, variables: Variables, node: DockerfileNode, report: Report): void {
    const { chown = '', chmod = '', checksum = '', sources, destination, heredocs, from, kind } = instruction
    const expand = (word: string): string => expandWord(word, variables, this.#lint.escape)
    const expanded = sources.map(expand)
    ;[chown, chmod, checksum, destination].forEach(expand)
    for (const document of heredocs) if (document.expand) expandDocument(document.content, variables)
    if (from !== undefined) return
    for (const source of expanded) {
      if (/^[a-z]+:\/\/|^[\w.-]+@[\w.-]+:/i.test(source) || source.length > PATH_LENGTH_MAX) continue
      const path = pathNames(source).join('/') || '.'
      this.#args.budget.work(STEPS.instruction)
      if (this.#lint.isIgnored?.(path) !== true) continue
      report(
        'CopyIgnoredFile',
        node,
        `Attempting to ${kind === 'copy' ? 'Copy' : 'Add'} file ${JSON.stringify(path)} that is ` +
          'excluded by .dockerignore',
      )
    }
  }

  /** @param report receives each undefined variable once */
  #variables(node: DockerfileNode, report: Report | undefined): Variables {
    const { config } = this.#stage
    const reported = new Set<string>()
    return watched(this.#args.variables(config), (name, value) => {
      if (value !== undefined) return
      this.#usedUnknownVariable ||= this.#isBaseUnknown
      if (this.#isBaseUnknown || this.#args.isDeclared(name) || reported.has(name)) return
      reported.add(name)
      report?.(
        'UndefinedVar',
        node,
        () => `Usage of undefined variable '$${name}'${hintFor(name, this.#args.names(config), '$')}`,
      )
    })
  }

  #checkNotRepeated(kind: Instruction['kind'], node: DockerfileNode, report: Report): void {
    const earlier = this.#lastNodeByKind.get(kind)
    this.#lastNodeByKind.set(kind, node)
    if (earlier === undefined) return
    const command = commandOf(node)
    report(
      'MultipleInstructionsDisallowed',
      earlier,
      `Multiple ${command} instructions should not be used in the same stage because only the last one will be used`,
    )
  }
}

const SECRET = /(?:_|^)(?:apikey|auth|credentials?|key|password|pword|passwd|secret|token)(?:_|$)/i
const PUBLIC = /(?:_|^)(?:public|file|version)(?:_|$)/i

function lintSecret(keyword: string, name: string, node: DockerfileNode, report: Report): void {
  if (SECRET.test(name) && !PUBLIC.test(name))
    report(
      'SecretsUsedInArgOrEnv',
      node,
      `Do not use ARG or ENV instructions for sensitive data (${keyword} ${JSON.stringify(name)})`,
    )
}

function lintPort(word: string, node: DockerfileNode, report: Report): void {
  const { address, host, protocol } = splitPort(word)
  if (protocol !== protocol.toLowerCase())
    report('ExposeProtoCasing', node, `Defined protocol '${word}' in EXPOSE instruction should be lowercase`)
  if (address !== '' || host !== '')
    report(
      'ExposeInvalidFormat',
      node,
      `EXPOSE instruction should not define an IP address or host-port mapping, found '${word}'`,
    )
}
