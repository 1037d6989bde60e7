import type { HealthConfig } from '../../src/api/engine/engine-json.ts'
import { parseDurationNs } from '../../src/base/duration.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { dockerfileError } from './dockerfile-error.ts'
import type { CommandLine, Instruction } from './instruction.ts'
import { nodeOf, parseDockerfile, type DockerfileNode } from './parse-dockerfile.ts'
import { jsonWords, keyValues, plainWords, quotedWords } from './split-instruction.ts'

type Reader = (node: DockerfileNode, escape: string) => Instruction

/** Parses the arguments of an instruction. @throws `bad-dockerfile`, `unsupported-instruction` */
export function readInstruction(node: DockerfileNode, escape: string): Instruction {
  const read = READERS[node.keyword]
  if (read === undefined) throw dockerfileError(`unknown instruction: ${node.keyword}`, node.line)
  return read(node, escape)
}

/** Parses an ONBUILD trigger of a base image. FROM, ONBUILD and MAINTAINER are not allowed. @throws `bad-dockerfile` */
export function readTrigger(trigger: string, escape: string): Instruction {
  const [node = nodeOf(trigger, 1)] = trigger.includes('\n') ? parseDockerfile(trigger).nodes : []
  checkTrigger(node)
  return readInstruction(node, escape)
}

const READERS: Readonly<Record<string, Reader>> = {
  FROM: node => {
    const flags = new Flags(node, ['platform'])
    const words = plainWords(node.rest)
    const [image = '', as = '', name] = words
    if (!(words.length === 1 || (words.length === 3 && as.toLowerCase() === 'as')))
      throw dockerfileError('FROM requires either one or three arguments', node.line)
    if (name !== undefined && !/^[a-z][a-z0-9-_.]*$/.test(name.toLowerCase()))
      throw dockerfileError(
        `invalid name for build stage: ${JSON.stringify(name)}, name can't start with a number or contain symbols`,
        node.line,
      )
    return { ...at(node), kind: 'from', image, name: name?.toLowerCase(), platform: flags.one('platform') }
  },
  RUN: node => {
    const flags = new Flags(node, ['mount', 'network', 'security', 'device'])
    const security = flags.one('security') ?? 'sandbox'
    if (security !== 'sandbox' && security !== 'insecure')
      throw dockerfileError(
        `security mode ${JSON.stringify(security)} is not valid; use sandbox or insecure`,
        node.line,
      )
    if (flags.one('device') !== undefined) throw unsupported(node, 'RUN --device', 'build steps get no devices')
    return {
      ...at(node),
      kind: 'run',
      command: command(node),
      heredocs: node.heredocs,
      mounts: flags.all('mount'),
      network: flags.one('network'),
      security,
    }
  },
  CMD: node => {
    noFlags(node)
    return { ...at(node), kind: 'cmd', command: command(node) }
  },
  ENTRYPOINT: node => {
    noFlags(node)
    return { ...at(node), kind: 'entrypoint', command: command(node) }
  },
  SHELL: node => {
    noFlags(node)
    const words = jsonWords(node.rest)
    if (words === undefined || words.length === 0)
      throw dockerfileError(
        words === undefined
          ? 'SHELL requires the arguments to be in JSON form'
          : 'SHELL requires at least one argument',
        node.line,
      )
    return { ...at(node), kind: 'shell', words }
  },
  ENV: (node, escape) => ({ ...at(node), kind: 'env', pairs: pairs(node, escape) }),
  LABEL: (node, escape) => ({ ...at(node), kind: 'label', pairs: pairs(node, escape) }),
  ARG: (node, escape) => {
    noFlags(node)
    const words = quotedWords(node.rest, escape)
    if (words.length === 0) throw dockerfileError('ARG requires at least one argument', node.line)
    const args = words.map(word => {
      const equals = word.indexOf('=')
      const name = equals < 0 ? word : word.slice(0, equals)
      if (name === '') throw dockerfileError('ARG names can not be blank', node.line)
      return [name, equals < 0 ? undefined : word.slice(equals + 1)] as const
    })
    return { ...at(node), kind: 'arg', args }
  },
  EXPOSE: node => {
    noFlags(node)
    const words = plainWords(node.rest)
    if (words.length === 0) throw atLeastOne(node)
    // Docker's parser sorts the ports, and its history shows them sorted.
    return { ...at(node), kind: 'expose', words: [...words].sort() }
  },
  VOLUME: node => {
    noFlags(node)
    const words = jsonWords(node.rest) ?? plainWords(node.rest)
    if (words.length === 0) throw atLeastOne(node)
    if (words.some(word => word.trim() === ''))
      throw dockerfileError('VOLUME specified can not be an empty string', node.line)
    return { ...at(node), kind: 'volume', words }
  },
  USER: node => ({ ...at(node), kind: 'user', value: single(node) }),
  WORKDIR: node => ({ ...at(node), kind: 'workdir', value: single(node) }),
  STOPSIGNAL: node => ({ ...at(node), kind: 'stopsignal', value: single(node) }),
  MAINTAINER: node => ({ ...at(node), kind: 'maintainer', value: single(node) }),
  ONBUILD: (node, escape) => {
    noFlags(node)
    if (node.rest === '') throw atLeastOne(node)
    const trigger = nodeOf(node.rest, node.line)
    checkTrigger(trigger)
    // Parses the trigger now, so that an error fails this build and not a later one based on the image.
    readInstruction({ ...trigger, heredocs: node.heredocs }, escape)
    const documents = node.heredocs.map(({ content, name }) => `\n${content}${name}`)
    return { ...at(node), kind: 'onbuild', trigger: [node.rest, ...documents].join('') }
  },
  HEALTHCHECK: node => ({ ...at(node), kind: 'healthcheck', health: healthcheck(node) }),
  COPY: node => copy(node, 'copy', ['from', 'chown', 'chmod', 'link', 'exclude', 'parents']),
  ADD: node => copy(node, 'add', ['chown', 'chmod', 'link', 'exclude', 'checksum', 'keep-git-dir', 'unpack']),
}

/** Flags of an instruction, "--name=value" or "--name", checked against the supported ones. */
class Flags {
  readonly #values: readonly (readonly [name: string, value: string])[]

  constructor(node: DockerfileNode, known: readonly string[]) {
    this.#values = node.flags.map(flag => {
      const [, name = '', value = 'true'] = /^--([^=]*)(?:=([\s\S]*))?$/.exec(flag) ?? []
      if (!known.includes(name)) throw dockerfileError(`unknown flag: --${name}`, node.line)
      return [name, value] as const
    })
  }

  all(name: string): readonly string[] {
    return this.#values.filter(([key]) => key === name).map(([, value]) => value)
  }
  one(name: string): string | undefined {
    return this.all(name).at(-1)
  }
}

function at(node: DockerfileNode): { readonly original: string; readonly line: number } {
  return { original: node.original, line: node.line }
}
function noFlags(node: DockerfileNode): void {
  new Flags(node, [])
}
function atLeastOne(node: DockerfileNode): ShoalError {
  return dockerfileError(`${node.keyword} requires at least one argument`, node.line)
}

function command(node: DockerfileNode): CommandLine {
  const words = jsonWords(node.rest)
  return words === undefined ? { shell: true, words: node.rest === '' ? [] : [node.rest] } : { shell: false, words }
}

function pairs(node: DockerfileNode, escape: string): ReturnType<typeof keyValues> {
  noFlags(node)
  if (node.rest === '') throw atLeastOne(node)
  const found = keyValues(node.rest, node.keyword, escape)
  if (found.some(([key]) => key === '')) throw dockerfileError(`${node.keyword} names can not be blank`, node.line)
  return found
}

function single(node: DockerfileNode): string {
  noFlags(node)
  if (node.rest === '') throw dockerfileError(`${node.keyword} requires exactly one argument`, node.line)
  return node.rest
}

function checkTrigger(node: DockerfileNode): void {
  if (node.keyword === 'ONBUILD')
    throw dockerfileError("Chaining ONBUILD via `ONBUILD ONBUILD` isn't allowed", node.line)
  if (node.keyword === 'FROM' || node.keyword === 'MAINTAINER')
    throw dockerfileError(`${node.keyword} isn't allowed as an ONBUILD trigger`, node.line)
}

function copy(node: DockerfileNode, kind: 'copy' | 'add', known: readonly string[]): Instruction {
  const flags = new Flags(node, known)
  const words = jsonWords(node.rest) ?? plainWords(node.rest)
  if (words.length < 2) {
    throw dockerfileError(
      `${node.keyword} requires at least two ` +
        `arguments${words.length === 1 ? ', but only one was provided. Destination could not be determined' : ''}`,
      node.line,
    )
  }
  const names = node.heredocs.map(document => document.name)
  const sources = words
    .slice(0, -1)
    .filter(word => !names.some(name => new RegExp(`^\\d*<<-?["']?${name.replace(/[^\w]/g, '\\$&')}["']?$`).test(word)))
  return {
    ...at(node),
    kind,
    sources,
    destination: words.at(-1) ?? '',
    heredocs: node.heredocs,
    from: flags.one('from'),
    chown: flags.one('chown'),
    chmod: flags.one('chmod'),
    checksum: flags.one('checksum'),
    exclude: flags.all('exclude'),
    parents: isTrue(flags.one('parents')) === true,
    link: isTrue(flags.one('link')) === true,
    keepGitDir: isTrue(flags.one('keep-git-dir')),
    unpack: isTrue(flags.one('unpack')),
  }
}

function isTrue(flag: string | undefined): boolean | undefined {
  return flag === undefined ? undefined : flag !== 'false'
}

function healthcheck(node: DockerfileNode): HealthConfig {
  const flags = new Flags(node, ['interval', 'timeout', 'start-period', 'start-interval', 'retries'])
  const [, type = '', rest = ''] = /^(\S*)\s*([\s\S]*)$/.exec(node.rest) ?? []
  if (type === '') throw atLeastOne(node)
  if (type.toUpperCase() === 'NONE') {
    if (rest !== '') throw dockerfileError('HEALTHCHECK NONE takes no arguments', node.line)
    return { Test: ['NONE'] }
  }
  if (type.toUpperCase() !== 'CMD')
    throw dockerfileError(`Unknown type ${JSON.stringify(type.toUpperCase())} in HEALTHCHECK (try CMD)`, node.line)
  const words = jsonWords(rest)
  if ((words ?? [rest]).every(word => word === ''))
    throw dockerfileError('Missing command after HEALTHCHECK CMD', node.line)
  const retries = flags.one('retries')
  if (retries !== undefined && !/^\d+$/.test(retries))
    throw dockerfileError(`--retries must be a whole number and at least 0, not ${retries}`, node.line)
  const set = {
    Interval: nanos(flags.one('interval'), node.line),
    Timeout: nanos(flags.one('timeout'), node.line),
    StartPeriod: nanos(flags.one('start-period'), node.line),
    StartInterval: nanos(flags.one('start-interval'), node.line),
    Retries: retries === undefined || Number(retries) === 0 ? undefined : Number(retries),
  }
  return {
    Test: words === undefined ? ['CMD-SHELL', rest] : ['CMD', ...words],
    ...Object.fromEntries(Object.entries(set).filter(([, value]) => value !== undefined && value !== 0)),
  }
}

/** Parses a Go duration to nanoseconds. */
function nanos(text: string | undefined, line: number): number | undefined {
  if (text === undefined) return undefined
  const ns = parseDurationNs(text)
  if (ns !== undefined && ns >= 0) return ns
  const problem = /^[\d.]+$/.test(text) ? 'missing unit in' : 'invalid'
  throw dockerfileError(`time: ${problem} duration ${JSON.stringify(text)}`, line)
}

/** The error for an instruction or flag that is deliberately unsupported. */
export function unsupported(node: { readonly line: number }, what: string, reason: string): ShoalError {
  return new ShoalError(
    'not-implemented',
    'unsupported-instruction',
    `dockerfile line ${node.line}: ${what} is not supported by shoal: ${reason}`,
  )
}
