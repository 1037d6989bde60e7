import type { ImageConfig } from '../../src/api/engine/engine-json.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { parseSignal } from '../kernel/signals.ts'
import { STEPS, type Budget } from './budget.ts'
import type { BuildArguments } from './build-arguments.ts'
import { mergedEnv } from './environment.ts'
import { expandWord, expandWords, type Variables } from './expand-word.ts'
import { exposedPorts } from './exposed-ports.ts'
import { goQuotedList } from './go-quote.ts'
import { healthComment, healthFields } from './healthcheck.ts'
import type { ArgDeclaration, CommandLine, Instruction } from './instruction.ts'
import type { LanguageRules } from './language-rules.ts'
import { pathNames } from './path-names.ts'
import { readTriggers, type ReadNode } from './read-instruction.ts'

export const DEFAULT_SHELL: readonly string[] = ['/bin/sh', '-c']
const DEFAULT_PATH = 'PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'

/** Of Linux. */
export const PATH_LENGTH_MAX = 4096

/** The value of each port and volume. */
const EMPTY = {}

/** State of a stage: the image configuration that the next step starts from. */
export interface StageConfig {
  readonly config: ImageConfig
  readonly author: string
  /** Whether this stage, not its base image, sets CMD. */
  readonly hasCmd: boolean
}

/** Instructions that only change the image configuration. */
export type MetadataInstruction = Exclude<Instruction, { readonly kind: 'from' | 'run' | 'copy' | 'add' | 'workdir' }>

export interface MetadataContext {
  readonly args: BuildArguments
  readonly escape: string
  /** Those of the stage, for a caller that watches their use. */
  readonly variables?: Variables
}

/** What a metadata instruction does. */
export interface AppliedMetadata {
  readonly stage: StageConfig
  /** Its history entry in the words of Docker's classic builder. */
  readonly comment: string
  /** The same in BuildKit's words; undefined for ONBUILD, which has none there. */
  readonly history: string | undefined
}

/** The configuration that a stage inherits from its base, and the base's ONBUILD instructions, which it begins with. */
export function beginStage(
  { config, author }: Pick<StageConfig, 'config' | 'author'>,
  budget: Budget,
): {
  readonly stage: StageConfig
  readonly triggers: readonly ReadNode[]
} {
  const env =
    config.Env?.some(entry => /^PATH(=|$)/.test(entry)) === true ? config.Env : [...(config.Env ?? []), DEFAULT_PATH]
  for (const { length } of config.OnBuild ?? []) budget.work(STEPS.word + length * STEPS.entry)
  const triggers = readTriggers(config.OnBuild ?? [])
  return {
    stage: {
      author,
      hasCmd: false,
      config: { ...config, Env: env, ...(triggers.length === 0 ? {} : { OnBuild: null }) },
    },
    triggers,
  }
}

/** Applies a metadata instruction. @throws `bad-substitution`, `bad-dockerfile` */
export function applyMetadata(
  stage: StageConfig,
  instruction: MetadataInstruction,
  { args, escape, variables = args.variables(stage.config) }: MetadataContext,
): AppliedMetadata {
  const { budget } = args
  const { commitsConfig } = args.rules
  const wordsOf = (command: CommandLine): readonly string[] =>
    commitsConfig && command.shell ? [...shellOf(stage.config), ...command.words] : commandWords(command, stage.config)
  const expand = (word: string): string => expandWord(word, variables, escape)
  const withConfig = (
    change: ImageConfig,
    comment: string,
    history: string | undefined = comment,
  ): AppliedMetadata => ({ stage: { ...stage, config: { ...stage.config, ...change } }, comment, history })
  switch (instruction.kind) {
    case 'env': {
      const pairs = instruction.pairs.map(([key, value]) => [expand(key), expand(value)] as const)
      budget.work((stage.config.Env?.length ?? 0) * STEPS.entry)
      for (const [name, value] of pairs) args.noteEnv(name, value)
      return withConfig({ Env: mergedEnv(stage.config, pairs) }, `ENV ${pairs.map(pair => pair.join('=')).join(' ')}`)
    }
    case 'label': {
      const pairs = instruction.pairs.map(([key, value]) => [expand(key), expand(value)] as const)
      return withConfig(
        { Labels: merged(stage.config.Labels, pairs, budget) },
        `LABEL ${pairs.map(pair => pair.join('=')).join(' ')}`,
      )
    }
    case 'arg': {
      const text = (pairs: readonly ArgDeclaration[]): string =>
        `ARG ${pairs.map(pair => pair.filter(each => each !== undefined).join('=')).join(' ')}`
      const defaults = args.rules.resetsArg
        ? instruction.args.map(([name, value]) => [name, value === undefined ? undefined : expand(value)] as const)
        : []
      return { stage, comment: text(defaults), history: text(args.declare(instruction.args, variables, escape)) }
    }
    case 'cmd': {
      const words = wordsOf(instruction.command)
      const change = commitsConfig ? { Cmd: words } : { Cmd: words.length === 0 ? null : words, ArgsEscaped: true }
      const changed = withConfig(change, `CMD ${goQuotedList(words)}`)
      return { ...changed, stage: { ...changed.stage, hasCmd: words.length > 0 } }
    }
    case 'entrypoint': {
      const words = wordsOf(instruction.command)
      return withConfig(
        { Entrypoint: words.length === 0 ? null : words, ...(stage.hasCmd ? {} : { Cmd: null }) },
        `ENTRYPOINT ${goQuotedList(words)}`,
      )
    }
    case 'shell':
      return withConfig({ Shell: instruction.words }, `SHELL [${instruction.words.join(' ')}]`)
    case 'expose': {
      const words = instruction.words.flatMap(word => expandWords(word, variables, escape))
      const ports = words.flatMap(word => exposedPorts(word, budget))
      return withConfig(
        {
          ExposedPorts: merged(
            stage.config.ExposedPorts,
            ports.map(port => [port, EMPTY]),
            budget,
          ),
        },
        `EXPOSE ${words.join(' ')}`,
        `EXPOSE [${ports.join(' ')}]`,
      )
    }
    case 'volume': {
      const words = instruction.words.map(expand)
      if (words.includes(''))
        throw new ShoalError('invalid-argument', 'bad-dockerfile', 'VOLUME specified can not be an empty string')
      return withConfig(
        {
          Volumes: merged(
            stage.config.Volumes,
            words.map(word => [word, EMPTY]),
            budget,
          ),
        },
        `VOLUME [${words.join(' ')}]`,
      )
    }
    case 'user': {
      const user = expand(instruction.value)
      return withConfig({ User: user }, `USER ${user}`)
    }
    case 'stopsignal': {
      const signal = expand(instruction.value)
      checkSignal(signal)
      return withConfig({ StopSignal: signal }, `STOPSIGNAL ${signal}`)
    }
    case 'maintainer': {
      const text = `MAINTAINER ${instruction.value}`
      return { stage: { ...stage, author: instruction.value }, comment: text, history: text }
    }
    case 'onbuild': {
      const triggers = [...(stage.config.OnBuild ?? []), instruction.trigger]
      return { ...withConfig({ OnBuild: triggers }, `ONBUILD ${instruction.trigger}`), history: undefined }
    }
    case 'healthcheck':
      return withConfig(
        { Healthcheck: { ...(commitsConfig ? stage.config.Healthcheck : {}), ...instruction.health } },
        `HEALTHCHECK ${healthComment(instruction.health)}`,
        `HEALTHCHECK ${healthFields(instruction.health)}`,
      )
  }
}

/** Environment variables and build arguments that an instruction can use. */
export function visibleVariables(config: ImageConfig, args: BuildArguments): Variables {
  return args.variables(config)
}

/** Resolves a WORKDIR against the previous one. BuildKit keeps an absolute path as it is written. */
export function workdirPath(before: string | undefined, path: string, rules: LanguageRules): string {
  const resolved = resolvedPath(before, path, rules)
  // Each later path is resolved against it.
  if (resolved.length > PATH_LENGTH_MAX)
    throw new ShoalError('invalid-argument', 'bad-dockerfile', 'WORKDIR: file name too long')
  return resolved
}

function resolvedPath(before: string | undefined, path: string, rules: LanguageRules): string {
  if (path === '' && before?.startsWith('/') === true) return before
  if (path.startsWith('/') && !rules.commitsConfig) return path
  return `/${pathNames(path.startsWith('/') ? path : `${before ?? ''}/${path}`).join('/')}`
}

/** The words of a command; the shell form is passed to the image's shell. */
export function commandWords(command: CommandLine, config: ImageConfig): readonly string[] {
  return command.shell ? [...shellOf(config), command.words.join(' ')] : command.words
}

export function shellOf(config: ImageConfig): readonly string[] {
  const own = config.Shell
  return own === undefined || own === null || own.length === 0 ? DEFAULT_SHELL : own
}

/** The entries of a record with others added. */
function merged<T>(
  before: Readonly<Record<string, T>> | null | undefined,
  added: readonly (readonly [string, T])[],
  budget: Budget,
): Readonly<Record<string, T>> {
  const entries = Object.entries(before ?? {})
  budget.work((entries.length + added.length) * STEPS.property)
  return Object.fromEntries([...entries, ...added])
}

function checkSignal(signal: string): void {
  // Any number is taken, since the image may be for another system.
  if (/^[+-]?\d+$/.test(signal) && Number(signal) !== 0) return
  try {
    parseSignal(signal)
  } catch (cause) {
    throw new ShoalError('invalid-argument', 'bad-dockerfile', `invalid signal: ${signal}`, { cause })
  }
}
