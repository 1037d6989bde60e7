import type { HealthConfig, ImageConfig } from '../../src/api/engine/engine-json.ts'
import { goDuration } from '../../src/base/duration.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { parseSignal } from '../kernel/signals.ts'
import type { BuildArguments } from './build-arguments.ts'
import { environmentOf, mergedEnv } from './environment.ts'
import { expandWord, expandWords, type Variables } from './expand-word.ts'
import type { ArgDeclaration, CommandLine, Instruction } from './instruction.ts'

export const DEFAULT_SHELL: readonly string[] = ['/bin/sh', '-c']
export const DEFAULT_PATH = 'PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'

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
}

/** What a metadata instruction does. */
export interface AppliedMetadata {
  readonly stage: StageConfig
  /** Its history entry in the words of Docker's classic builder. */
  readonly comment: string
  /** The same in BuildKit's words; undefined for ONBUILD, which has none there. */
  readonly history: string | undefined
}

/** Applies a metadata instruction. @throws `bad-substitution`, `bad-dockerfile` */
export function applyMetadata(
  stage: StageConfig,
  instruction: MetadataInstruction,
  { args, escape }: MetadataContext,
): AppliedMetadata {
  const variables = visibleVariables(stage.config, args)
  const expand = (word: string): string => expandWord(word, variables, escape)
  const withConfig = (
    change: ImageConfig,
    comment: string,
    history: string | undefined = comment,
  ): AppliedMetadata => ({ stage: { ...stage, config: { ...stage.config, ...change } }, comment, history })
  switch (instruction.kind) {
    case 'env': {
      const pairs = instruction.pairs.map(([key, value]) => [expand(key), expand(value)] as const)
      for (const [name, value] of pairs) args.noteEnv(name, value)
      return withConfig(
        { Env: mergedEnv(stage.config.Env ?? [], pairs) },
        `ENV ${pairs.map(pair => pair.join('=')).join(' ')}`,
      )
    }
    case 'label': {
      const pairs = instruction.pairs.map(([key, value]) => [expand(key), expand(value)] as const)
      return withConfig(
        { Labels: { ...stage.config.Labels, ...Object.fromEntries(pairs) } },
        `LABEL ${pairs.map(pair => pair.join('=')).join(' ')}`,
      )
    }
    case 'arg': {
      const text = (pairs: readonly ArgDeclaration[]): string =>
        `ARG ${pairs.map(pair => pair.filter(each => each !== undefined).join('=')).join(' ')}`
      const defaults = args.rules.resetsArg
        ? instruction.args.map(([name, value]) => [name, value === undefined ? undefined : expand(value)] as const)
        : []
      return { stage, comment: text(defaults), history: text(args.declare(instruction.args, stage.config, escape)) }
    }
    case 'cmd': {
      const words = commandWords(instruction.command, stage.config)
      const changed = withConfig({ Cmd: words }, `CMD ${quotedList(words)}`)
      return { ...changed, stage: { ...changed.stage, hasCmd: words.length > 0 } }
    }
    case 'entrypoint': {
      const words = commandWords(instruction.command, stage.config)
      return withConfig(
        {
          Entrypoint: words.length === 0 ? null : words,
          ...(stage.hasCmd ? {} : { Cmd: null }),
        },
        `ENTRYPOINT ${quotedList(words)}`,
      )
    }
    case 'shell':
      return withConfig({ Shell: instruction.words }, `SHELL [${instruction.words.join(' ')}]`)
    case 'expose': {
      const words = instruction.words.flatMap(word => expandWords(word, variables, escape))
      const ports = words.flatMap(exposedPorts)
      return withConfig(
        { ExposedPorts: { ...stage.config.ExposedPorts, ...Object.fromEntries(ports.map(port => [port, {}])) } },
        `EXPOSE ${words.join(' ')}`,
        `EXPOSE [${ports.join(' ')}]`,
      )
    }
    case 'volume': {
      const words = instruction.words.map(expand)
      if (words.some(word => word.trim() === ''))
        throw new ShoalError('invalid-argument', 'bad-dockerfile', 'VOLUME specified can not be an empty string')
      return withConfig(
        { Volumes: { ...stage.config.Volumes, ...Object.fromEntries(words.map(word => [word, {}])) } },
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
        { Healthcheck: { ...(args.rules.commitsConfig ? stage.config.Healthcheck : {}), ...instruction.health } },
        `HEALTHCHECK ${healthComment(instruction.health)}`,
        `HEALTHCHECK ${healthFields(instruction.health)}`,
      )
  }
}

export { environmentOf }

/** Environment variables and build arguments that an instruction can use. */
export function visibleVariables(config: ImageConfig, args: BuildArguments): Variables {
  return args.variables(config)
}

/** Resolves a WORKDIR against the previous one. An absolute path is kept as written, as in Docker. */
export function workdirPath(before: string | undefined, path: string): string {
  if (path.startsWith('/')) return path
  const parts: string[] = []
  for (const part of `${before ?? ''}/${path}`.split('/')) {
    if (part === '..') parts.pop()
    else if (part !== '' && part !== '.') parts.push(part)
  }
  return `/${parts.join('/')}`
}

/** The words of a command; the shell form is passed to the image's shell. */
export function commandWords(command: CommandLine, config: ImageConfig): readonly string[] {
  return command.shell ? [...shellOf(config), ...command.words] : command.words
}

export function shellOf(config: ImageConfig): readonly string[] {
  const own = config.Shell
  return own === undefined || own === null || own.length === 0 ? DEFAULT_SHELL : own
}

/** Formats a list of strings as Go's %q does. */
function quotedList(words: readonly string[]): string {
  return `[${words.map(word => JSON.stringify(word)).join(' ')}]`
}

function healthComment(health: HealthConfig): string {
  const seconds = (nanos: number | undefined): string => `"${goDuration(nanos ?? 0)}"`
  return (
    `&{${quotedList(health.Test ?? [])} ${seconds(health.Interval)} ${seconds(health.Timeout)} ` +
    `${seconds(health.StartPeriod)} '\\x${(health.Retries ?? 0).toString(16).padStart(2, '0')}'}`
  )
}

/** As Go prints the struct with the names of its fields. */
function healthFields(health: HealthConfig): string {
  const times = (['Interval', 'Timeout', 'StartPeriod', 'StartInterval'] as const).map(
    name => `${name}:${goDuration(health[name] ?? 0)}`,
  )
  return `{Test:[${(health.Test ?? []).join(' ')}] ${times.join(' ')} Retries:${health.Retries ?? 0}}`
}

/** The container ports of an EXPOSE word such as "80", "80-82/udp" or "8080:80/tcp". */
function exposedPorts(word: string): readonly string[] {
  const [, ports = '', protocol = 'tcp'] = /^(.*?)(?:\/([^/]*))?$/.exec(word) ?? []
  if (!/^(tcp|udp|sctp)$/i.test(protocol)) throw badPort(`Invalid proto: ${protocol}`)
  const own = ports.slice(ports.lastIndexOf(':') + 1)
  const [, first = '', last = first] = /^(\d{1,5})(?:-(\d{1,5}))?$/.exec(own) ?? []
  if (first === '' || Number(last) > 65_535 || Number(first) > Number(last))
    throw badPort(`Invalid containerPort: ${own}`)
  return Array.from(
    { length: Number(last) - Number(first) + 1 },
    (_none, at) => `${Number(first) + at}/${protocol.toLowerCase()}`,
  )
}

function badPort(message: string): ShoalError {
  return new ShoalError('invalid-argument', 'bad-dockerfile', message)
}

function checkSignal(signal: string): void {
  try {
    parseSignal(signal)
  } catch (cause) {
    throw new ShoalError('invalid-argument', 'bad-dockerfile', `invalid signal: ${signal}`, { cause })
  }
}
