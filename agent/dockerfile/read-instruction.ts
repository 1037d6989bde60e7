import type { ShoalError } from '../../src/base/errors.ts'
import { Budget, STEPS } from './budget.ts'
import { DockerfileError, dockerfileError, typoHint } from './dockerfile-error.ts'
import { Flags, type FlagKinds } from './flags.ts'
import { readHealthcheck } from './healthcheck.ts'
import { heredocMarker, heredocOf, type Heredoc, type HeredocMarker } from './heredoc.ts'
import type { CommandLine, Instruction } from './instruction.ts'
import { nodeOf, parseDockerfile, type DockerfileNode } from './parse-dockerfile.ts'
import { jsonWords, keyValues, plainWords, quotedWords, splitFirstWord } from './split-instruction.ts'

type Reader = (node: DockerfileNode, escape: string) => Instruction

/** An instruction with the lines that it was read from. */
export interface ReadNode<Kind extends Instruction = Instruction> {
  readonly node: DockerfileNode
  readonly instruction: Kind
}

/** Parses the arguments of an instruction. @throws `bad-dockerfile` */
export function readInstruction(node: DockerfileNode, escape: string): Instruction {
  const read = READERS[node.keyword]
  if (read === undefined) {
    const [word] = splitFirstWord(node.original)
    const hint = typoHint(
      word.toUpperCase(),
      Object.keys(READERS).map(name => name.toUpperCase()),
    )
    throw dockerfileError(`unknown instruction: ${word}${hint}`, node.line)
  }
  try {
    return read(node, escape)
  } catch (error) {
    throw error instanceof DockerfileError ? new DockerfileError(error.message, error.line ?? node.line) : error
  }
}

/** Parses the ONBUILD triggers of a base, each as a Dockerfile of its own. @throws `bad-dockerfile` */
export function readTriggers(triggers: readonly string[]): readonly ReadNode[] {
  return triggers.map(trigger => {
    const {
      nodes: [node, other],
      escape,
    } = parseDockerfile(trigger)
    if (node === undefined || other !== undefined)
      throw dockerfileError('onbuild trigger should be a single expression')
    checkTrigger(node)
    return { node, instruction: readInstruction(node, escape) }
  })
}

const OF_COPIES: FlagKinds = { chown: 'value', chmod: 'value', link: 'switch', exclude: 'values' }

const READERS: Readonly<Record<string, Reader>> = {
  FROM: node => {
    const flags = new Flags(node, { platform: 'value' })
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
    const flags = new Flags(node, { mount: 'values', network: 'value', security: 'value', device: 'values' })
    const [security = 'sandbox'] = flags.all('security')
    if (security !== 'sandbox' && security !== 'insecure')
      throw dockerfileError(`security ${JSON.stringify(security)} is not valid; use sandbox or insecure`, node.line)
    const [network] = flags.all('network')
    if (network !== undefined && !['default', 'none', 'host'].includes(network))
      throw dockerfileError(`invalid network mode ${JSON.stringify(network)}; use default, none or host`, node.line)
    return {
      ...at(node),
      kind: 'run',
      command: command(node),
      heredocs: node.heredocs,
      mounts: flags.all('mount'),
      devices: flags.all('device'),
      network,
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
    const words = (jsonWords(node.rest) ?? plainWords(node.rest)).map(word => word.trim())
    if (words.length === 0) throw atLeastOne(node)
    if (words.includes('')) throw dockerfileError('VOLUME specified can not be an empty string', node.line)
    return { ...at(node), kind: 'volume', words }
  },
  USER: node => ({ ...at(node), kind: 'user', value: single(node) }),
  WORKDIR: node => ({ ...at(node), kind: 'workdir', value: single(node) }),
  STOPSIGNAL: node => ({ ...at(node), kind: 'stopsignal', value: single({ ...node, flags: [] }) }),
  MAINTAINER: node => ({ ...at(node), kind: 'maintainer', value: single(node) }),
  ONBUILD: (node, escape) => {
    noFlags(node)
    if (node.rest === '') throw atLeastOne(node)
    // Its arguments are read by the build that runs it; only their form is checked here.
    const trigger = nodeOf(node.rest, node.line, escape)
    checkTrigger(trigger)
    if (['ENV', 'LABEL'].includes(trigger.keyword)) keyValues(trigger.rest, trigger.keyword, escape)
    if (['ADD', 'CMD', 'COPY', 'ENTRYPOINT', 'RUN', 'SHELL', 'VOLUME'].includes(trigger.keyword))
      jsonWords(trigger.rest)
    const documents = node.heredocs.map(({ raw, name }) => `\n${raw}${name}`)
    return { ...at(node), kind: 'onbuild', trigger: node.text.replace(/^\s*ONBUILD\s*/i, '') + documents.join('') }
  },
  HEALTHCHECK: node => ({ ...at(node), kind: 'healthcheck', health: readHealthcheck(node) }),
  COPY: node => copy(node, 'copy', { ...OF_COPIES, from: 'value', parents: 'switch' }),
  ADD: node => copy(node, 'add', { ...OF_COPIES, checksum: 'value', 'keep-git-dir': 'switch', unpack: 'switch' }),
}

function at(node: DockerfileNode): { readonly original: string; readonly line: number } {
  return { original: node.original, line: node.line }
}
function noFlags(node: DockerfileNode): void {
  new Flags(node, {})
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
  const found = keyValues(node.rest, node.keyword, escape)
  if (found.length === 0) throw atLeastOne(node)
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

function copy(node: DockerfileNode, kind: 'copy' | 'add', known: FlagKinds): Instruction {
  const flags = new Flags(node, known)
  const words = jsonWords(node.rest) ?? plainWords(node.rest)
  if (words.length < 2) {
    throw dockerfileError(
      `${node.keyword} requires at least two ` +
        `arguments${words.length === 1 ? ', but only one was provided. Destination could not be determined' : ''}`,
      node.line,
    )
  }
  const destination = words.at(-1) ?? ''
  if (heredocMarker(destination) !== undefined)
    throw dockerfileError(`${node.keyword} cannot accept a heredoc as a destination`, node.line)
  const sources = words.slice(0, -1).map(word => heredocMarker(word) ?? word)
  return {
    ...at(node),
    kind,
    sources: sources.filter(source => typeof source === 'string'),
    destination,
    heredocs: documentsOf(
      sources.filter(source => typeof source !== 'string'),
      node,
    ),
    from: flags.one('from'),
    chown: flags.one('chown'),
    chmod: flags.one('chmod'),
    checksum: flags.one('checksum'),
    exclude: flags.all('exclude'),
    parents: flags.isOn('parents') === true,
    link: flags.isOn('link') === true,
    keepGitDir: flags.isOn('keep-git-dir'),
    unpack: flags.isOn('unpack'),
  }
}

/** Sources find their documents by name: of two with one name, both get the later one. */
function documentsOf(markers: readonly HeredocMarker[], { heredocs }: DockerfileNode): readonly Heredoc[] {
  const texts = new Map(heredocs.map(({ name, raw }) => [name, raw]))
  const budget = new Budget()
  return markers.map(marker => {
    const raw = texts.get(marker.name) ?? ''
    budget.work(raw.length * STEPS.entry)
    return heredocOf(marker, raw)
  })
}
