/** A line of NAME=VALUE. */
export interface Assignment {
  readonly line: number
  /**
   * Undefined if the line is not NAME=VALUE. A name must be upper case and contain an underscore, so that a stray
   * password is not taken for one.
   */
  readonly name: string | undefined
  /** Undefined if the value's quotes are not closed, or text follows them. */
  readonly value: string | undefined
}

/**
 * Reads an environment file with a shell's quoting, `export` and comments, and with blanks around `=`. Nothing is
 * expanded. Ends after the first line without a name or a value.
 */
export function* shellVariables(source: string): Generator<Assignment> {
  const text = source.replace(/^\uFEFF/, '').replace(/\r\n?/g, '\n')
  const blank = /(?:\s|#[^\n]*)*/y
  const assignment = /(?:export[ \t]+)?([A-Z][A-Z\d]*_[A-Z\d_]+)[ \t]*=[ \t]*/y
  for (let at = 0, counted = 0, line = 1; ;) {
    at += matchAt(blank, text, at)?.[0].length ?? 0
    if (at === text.length) return
    line += text.slice(counted, at).split('\n').length - 1
    counted = at
    const [head, name] = matchAt(assignment, text, at) ?? []
    const value = head === undefined ? undefined : readValue(text, at + head.length)
    yield { line, name, value: value?.text }
    if (value === undefined) return
    at = value.end
  }
}

function readValue(text: string, start: number): { readonly text: string; readonly end: number } | undefined {
  if (text[start] !== "'" && text[start] !== '"') {
    const rest = matchAt(/[^\n]*/y, text, start)?.[0] ?? ''
    const comment = `${text[start - 1] ?? ''}${rest}`.search(/[ \t]#/)
    return { text: (comment < 0 ? rest : rest.slice(0, comment)).trim(), end: start + rest.length }
  }
  const part = /'([^']*)'|"((?:[^"\\]|\\[^])*)"|\\(['"])/y
  let value = ''
  let end = start
  for (let found = matchAt(part, text, end); found !== null; found = matchAt(part, text, end)) {
    value += found[1] ?? found[3] ?? found[2]?.replace(/\\([$`"\\])|\\\n/g, '$1') ?? ''
    end += found[0].length
  }
  return end > start && matchAt(/[ \t]+#|[ \t]*(?:\n|$)/y, text, end) !== null ? { text: value, end } : undefined
}

function matchAt(sticky: RegExp, text: string, at: number): RegExpExecArray | null {
  sticky.lastIndex = at
  return sticky.exec(text)
}
