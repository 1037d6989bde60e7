import type { Fault, Source } from './tidy.ts'

const CHARACTERS_MAX = 120
/** Generated files, and tables that read best with a row a line. */
const EXCEPT = new Set(['src/api/generated/schema.ts'])

/** Lines that no window shows whole. */
export function findLongLines(sources: readonly Source[]): Fault[] {
  return sources
    .filter(({ path }) => !EXCEPT.has(path))
    .flatMap(({ path, text }) =>
      text.split('\n').flatMap((line, index) => {
        const { length } = [...line]
        if (length <= CHARACTERS_MAX) return []
        return { path, line: index + 1, text: `${length} characters: ${CHARACTERS_MAX} are the most` }
      }),
    )
}
