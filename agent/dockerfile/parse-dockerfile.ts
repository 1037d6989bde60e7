import { directivesOf } from './directives.ts'
import { dockerfileError } from './dockerfile-error.ts'
import { splitFlags } from './flags.ts'
import { heredocMarkers, heredocOf, type Heredoc } from './heredoc.ts'
import { jsonWords, splitFirstWord } from './split-instruction.ts'

export type { Heredoc }

/** One instruction with its lines joined, before its arguments are parsed. */
export interface DockerfileNode {
  /** Number of its first line, from 1. */
  readonly line: number
  /** Number of its last line, that of a here-document's end included. */
  readonly endLine: number
  /** Comments before it, without "#". Empty ones separate: they and what is above them are left out. */
  readonly comments: readonly string[]
  /** An empty line stands between its continued lines, the last of which is `lastTextLine`. */
  readonly hasEmptyLine: boolean
  /** Its last line before a here-document. */
  readonly lastTextLine: number
  /** Text as shown in "Step 1/2 : …". */
  readonly original: string
  /** The same with the blanks at its end. */
  readonly text: string
  /** The instruction's name in upper case. */
  readonly keyword: string
  /** Flags such as "--from=x". */
  readonly flags: readonly string[]
  /** Text after the keyword and flags. */
  readonly rest: string
  readonly heredocs: readonly Heredoc[]
}

export interface ParsedDockerfile {
  readonly nodes: readonly DockerfileNode[]
  /** The escape character: "\\" or "`". */
  readonly escape: string
  readonly warnings: readonly string[]
}

/** Limit on instructions: an image with more layers could not be mounted. */
const INSTRUCTIONS_MAX = 2000

/** Instructions that support here-documents; elsewhere "<<" is plain text. */
const WITH_HEREDOCS: readonly string[] = ['RUN', 'COPY', 'ADD']

/**
 * Splits a Dockerfile into instructions; handles parser directives, comments, continued lines, here-documents and
 * flags. Takes time in proportion to the text, and all that reads a Dockerfile begins here, with the count.
 * @throws `bad-dockerfile`, `dockerfile-too-large` (both invalid-argument)
 */
export function parseDockerfile(text: string): ParsedDockerfile {
  const lines = text.replace(/^\ufeff/, '').split('\n')
  if (lines.at(-1) === '') lines.pop()
  const directives = directivesOf(lines.slice(0, 4).map(line => withoutReturns(line).trimStart()))
  const escape = directives.get('escape') ?? '\\'
  if (escape !== '\\' && escape !== '`')
    throw dockerfileError(`invalid escape token '${escape}' does not match \` or \\`)
  const nodes: DockerfileNode[] = []
  let comments: string[] = []
  for (let at = directives.size; at < lines.length;) {
    const line = lines[at] ?? ''
    if (isComment(line)) {
      const comment = line.slice(1).trim()
      if (comment === '') comments = []
      else comments.push(comment)
    }
    if (isComment(line) || line.trim() === '') {
      at++
      continue
    }
    if (nodes.length === INSTRUCTIONS_MAX)
      throw dockerfileError(`its instructions are too many; ${INSTRUCTIONS_MAX} are allowed`)
    const node = readNode(lines, at, escape)
    nodes.push({ ...node, comments })
    comments = []
    at = node.endLine
  }
  if (nodes.length === 0) throw dockerfileError('file with no instructions')
  return { nodes, escape, warnings: warningsOf(nodes) }
}

/** Parses a single line, such as the argument of ONBUILD. */
export function nodeOf(text: string, line: number, escape = '\\'): DockerfileNode {
  const original = text.trim()
  const [keyword, tail] = splitFirstWord(original)
  return {
    line,
    endLine: line,
    comments: [],
    hasEmptyLine: false,
    lastTextLine: line,
    original,
    text,
    keyword: keyword.toUpperCase(),
    ...splitFlags(tail.trimStart(), escape),
    heredocs: [],
  }
}

/** Reads the instruction that begins at an index of the lines, with its continued lines and here-documents. */
function readNode(lines: readonly string[], first: number, escape: string): DockerfileNode {
  let at = first
  let text = ''
  let hasEmptyLine = false
  for (let continues = true; continues && at < lines.length; at++) {
    const line = withoutReturns(at === first ? (lines[at] ?? '').trimStart() : (lines[at] ?? ''))
    hasEmptyLine ||= line.trim() === ''
    if (isComment(line) || line.trim() === '') continue
    const end = endWithout(line, ' \t')
    continues = line[end - 1] === escape && line[end - 2] !== escape
    text += continues ? line.slice(0, end - 1) : line
  }
  const node = { ...nodeOf(text, first + 1, escape), hasEmptyLine, lastTextLine: at }
  const heredocs = (takesHeredocs(node, escape) ? heredocMarkers(text) : []).map(marker => {
    const start = at
    for (; ; at++) {
      const line = lines[at]
      if (line === undefined) throw dockerfileError('unterminated heredoc', node.line)
      if (withoutReturns(marker.stripsTabs ? line.replace(/^\t+/, '') : line) === marker.name) break
    }
    return heredocOf(marker, [...lines.slice(start, at++), ''].join('\n'))
  })
  return { ...node, heredocs, endLine: at }
}

function takesHeredocs(node: DockerfileNode, escape: string): boolean {
  const { keyword, rest } = node.keyword === 'ONBUILD' ? nodeOf(node.rest, node.line, escape) : node
  return WITH_HEREDOCS.includes(keyword) && jsonWords(rest) === undefined
}

function warningsOf(nodes: readonly DockerfileNode[]): readonly string[] {
  const texts = nodes.filter(node => node.hasEmptyLine).map(({ text }) => `    ${text}\n`)
  if (texts.length === 0) return []
  return [
    `[WARNING]: Empty continuation line found in:\n${texts.join('')}[WARNING]: Empty continuation lines will become ` +
      'errors in a future release.\n',
  ]
}

function isComment(line: string): boolean {
  return /^\s*#/.test(line)
}

function withoutReturns(line: string): string {
  return line.slice(0, endWithout(line, '\r'))
}

/** The length of a line without these characters at its end. A regular expression would take quadratic time. */
function endWithout(line: string, chars: string): number {
  let end = line.length
  while (end > 0 && chars.includes(line.charAt(end - 1))) end--
  return end
}
