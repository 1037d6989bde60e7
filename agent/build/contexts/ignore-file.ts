import { posix } from 'node:path'

/** The patterns of a .dockerignore as clients match them: cleaned paths, from the context's root. */
export function ignorePatterns(text: string): readonly string[] {
  return text.split('\n').flatMap(line => {
    if (line.startsWith('#') || line.trim() === '') return []
    const [, not = '', pattern = ''] = /^(!?)\s*(.*)$/s.exec(line.trim()) ?? []
    // The client refuses a "!" that stands alone.
    if (pattern === '') return [not]
    const clean = posix
      .normalize(pattern)
      .replace(/(?<=.)\/$/, '')
      .replace(/^\/(?=.)/, '')
    return [`${not}${clean}`]
  })
}
