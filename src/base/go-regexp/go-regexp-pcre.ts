import { parseGoRegexp } from './go-regexp.ts'

/** A Go regular expression translated to PCRE, for single-line input. */
export interface Pcre {
  /** The PCRE pattern. Spaces and quotes appear only as hex escapes. */
  readonly source: string
  /** If the pattern matches at all, it matches at the start. */
  readonly isAnchored: boolean
  /** The pattern matches at most once in any input. */
  readonly isSingle: boolean
  /** Length of the shortest match. */
  readonly lengthMin: number
  /** Names of the capturing groups in order; '' for an unnamed group. */
  readonly groups: readonly string[]
}

const DEPTH_MAX = 20
const TOKEN = new RegExp(
  [
    String.raw`\[\^?\]?(?:\[:\^?[a-z]+:\]|\\.|[^\\\]])*\]`,
    String.raw`\\x[0-7][0-9a-fA-F]|\\.`,
    String.raw`\(\?P?<\w+>|\(\?[a-zA-Z-]*[:)]`,
    String.raw`(?:[*+?]|\{(?:0|[1-9]\d*)(?:,(?:0|[1-9]\d*)?)?\})\??`,
    '.',
  ].join('|'),
  'g',
)
const QUANTIFIER = /^(?:[*+?]|\{\d)/
const ANCHORS: Readonly<Record<string, string>> = { '^': '^', '\\A': '^', $: '$', '\\z': '$' }

interface Term {
  readonly source: string
  readonly lengthMin: number
  /** `run` is `.*` or `.+`, also in parentheses. */
  readonly kind?: 'anchor' | 'flags' | 'run'
}

/**
 * Translates a Go expression term by term, since the two syntaxes differ in many details.
 * @returns undefined when `text` is invalid, or has Unicode, the flags `m` or `U`, or rare escapes such as `\Q`
 */
export function toPcre(text: string): Pcre | undefined {
  if (/[^\x20-\x7e]|\\[pPQ]/.test(text) || parseGoRegexp(text) === undefined) return undefined
  const groups: string[] = []
  const choices = readChoices((text.match(TOKEN) ?? []).reverse(), groups, 0)
  if (choices === undefined) return undefined
  const terms = choices.length === 1 ? choices.flat().filter(({ kind }) => kind !== 'flags') : []
  const [first, last] = [terms[0], terms.at(-1)]
  return {
    ...joined(choices),
    isAnchored: first?.source === '^' || first?.kind === 'run',
    isSingle: first?.source === '^' || last?.source === '$' || last?.kind === 'run',
    groups,
  }
}

/** Reads alternatives, up to the closing parenthesis. @param tokens in reverse order, so that pop() returns the next */
function readChoices(tokens: string[], groups: string[], depth: number): readonly Term[][] | undefined {
  if (depth > DEPTH_MAX) return undefined
  let terms: Term[] = []
  const choices = [terms]
  for (let token = tokens.pop(); token !== undefined && token !== ')'; token = tokens.pop()) {
    if (token === '|') {
      terms = []
      choices.push(terms)
      continue
    }
    const term = QUANTIFIER.test(token)
      ? repeated(terms.pop(), token)
      : token.startsWith('(')
        ? readGroup(token, tokens, groups, depth)
        : atom(token)
    if (term === undefined) return undefined
    terms.push(term)
  }
  return choices
}

function readGroup(token: string, tokens: string[], groups: string[], depth: number): Term | undefined {
  const name = token === '(' ? '' : /<(\w+)>/.exec(token)?.[1]
  if (name === undefined && !/^\(\?(?::|(?:[is]+|[is]*-[is]+)[:)])$/.test(token)) return undefined
  if (token.endsWith(')')) return { source: token, lengthMin: 0, kind: 'flags' }
  if (name !== undefined) groups.push(name)
  const choices = readChoices(tokens, groups, depth + 1)
  if (choices === undefined) return undefined
  const { source, lengthMin } = joined(choices)
  const [only, ...others] = choices.flat()
  const isRun = choices.length === 1 && others.length === 0 && only?.kind === 'run'
  return { source: `${name === undefined ? token : '('}${source})`, lengthMin, ...(isRun ? { kind: 'run' } : {}) }
}

function joined(choices: readonly (readonly Term[])[]): Pick<Term, 'source' | 'lengthMin'> {
  return {
    source: choices.map(terms => terms.map(({ source }) => source).join('')).join('|'),
    lengthMin: Math.min(...choices.map(terms => terms.reduce((sum, { lengthMin }) => sum + lengthMin, 0))),
  }
}

/**
 * Wraps the repetition in a group. Otherwise PCRE's JIT skips ahead to the next literal without counting that against
 * its match limit.
 */
function repeated(term: Term | undefined, quantifier: string): Term | undefined {
  if (term === undefined || term.kind === 'anchor' || term.kind === 'flags') return undefined
  // Go and PCRE differ in what `(a*)*` captures.
  if (term.lengthMin === 0 && !quantifier.startsWith('?')) return undefined
  const times = quantifier.startsWith('+') ? 1 : Number(/\d+/.exec(quantifier)?.[0] ?? 0)
  const isRun = term.source === '.' && (quantifier === '*' || quantifier === '+')
  return {
    source: `(?:${term.source}${quantifier})`,
    lengthMin: term.lengthMin * times,
    ...(isRun ? { kind: 'run' } : {}),
  }
}

function atom(token: string): Term | undefined {
  const anchor = ANCHORS[token] ?? (/^\\[bB]$/.test(token) ? token : undefined)
  if (anchor !== undefined) return { source: anchor, lengthMin: 0, kind: 'anchor' }
  if (/^(?:[.\w]|\\[dDwWsS]|\\x..)$/.test(token)) return { source: token, lengthMin: 1 }
  if (token.startsWith('[')) return characterClass(token)
  if (/^\\[A-Za-z0-9]/.test(token)) return undefined
  return { source: hex(token.charCodeAt(token.length - 1)), lengthMin: 1 }
}

/** Translates a character class by testing each character against it with RE2. */
function characterClass(token: string): Term | undefined {
  const negation = token.startsWith('[^') ? '^' : ''
  const expression = parseGoRegexp(token)
  if (expression === undefined) return undefined
  const isListed = (code: number): boolean =>
    code <= 0xff && expression.test(code < 0x80 ? String.fromCharCode(code) : 'é') === (negation === '')
  let ranges = ''
  for (let code = 0; code <= 0xff; code++) {
    if (!isListed(code)) continue
    const first = code
    while (isListed(code + 1)) code++
    ranges += first === code ? hex(code) : `${hex(first)}-${hex(code)}`
  }
  return ranges === '' ? undefined : { source: `[${negation}${ranges}]`, lengthMin: 1 }
}

function hex(code: number): string {
  return `\\x${code.toString(16).padStart(2, '0')}`
}
