/** Whether a name contains wildcards of Go's filepath.Match that no backslash escapes. */
export function isPattern(path: string): boolean {
  return /[*?[]/.test(path.replace(/\\./gs, ''))
}

/**
 * Go's filepath.Match as a regular expression: "*" and "?" do not match a slash. Undefined for a malformed pattern.
 * @param options `hasGlobstar`: "**" stands for any directories, as in .dockerignore
 */
export function pathPattern(pattern: string, { hasGlobstar } = { hasGlobstar: false }): RegExp | undefined {
  let source = ''
  for (let at = 0; at < pattern.length; at++) {
    const char = pattern[at] ?? ''
    if (hasGlobstar && pattern.startsWith('**', at)) {
      const isSuffix = at === 0 && pattern[2] !== '/' && !/[*?[\]\\]/.test(pattern.slice(2))
      at += pattern[at + 2] === '/' ? 2 : 1
      source += isSuffix || at === pattern.length - 1 ? '.*' : '(?:.*/)?'
    } else if (char === '*') source += '[^/]*'
    else if (char === '?') source += '[^/]'
    else if (char === '\\') {
      if (++at >= pattern.length) return undefined
      source += literal(pattern[at] ?? '')
    } else if (char === '[') {
      const [all = '', negated = '', inside = ''] = /^\[(\^?)((?:\\.|[^\]\\])+)\]/.exec(pattern.slice(at)) ?? []
      if (all === '') return undefined
      source += `(?!/)[${negated}${inside.replace(/[[&~|]/g, '\\$&')}]`
      at += all.length - 1
    } else source += literal(char)
  }
  try {
    return new RegExp(`^${source}$`, 's')
  } catch {
    return undefined
  }
}

function literal(char: string): string {
  return char.replace(/[.*+?^${}()|[\]\\/-]/g, '\\$&')
}
