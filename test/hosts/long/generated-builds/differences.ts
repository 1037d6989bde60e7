/** The accepted differences from dockerd 28. Each has a row in docs/reference/compatibility.md. */
import type { Build } from './build.ts'

export interface Difference {
  /** That of a fact. */
  readonly subject: string
  readonly expected: string | undefined
  readonly actual: string | undefined
}

interface Accepted {
  /** The first cell of its row in the manual. */
  readonly row: string
  applies(difference: Difference, build: Build): boolean
}

export const ACCEPTED: readonly Accepted[] = [
  {
    row: 'steps of a build that change no file',
    applies: ({ subject, expected, actual }) =>
      subject.startsWith('layer') && expected?.replace('one', 'none') === actual,
  },
  {
    row: 'the history of `HEALTHCHECK` and `EXPOSE`',
    applies: ({ subject, expected = '', actual = '' }) =>
      subject.startsWith('history') &&
      ['HEALTHCHECK ', 'EXPOSE '].some(keyword => expected.startsWith(keyword) && actual.startsWith(keyword)),
  },
]

/**
 * Such a build is only compared with one without the cache. dockerd 28 refuses --parents. With its classic image store
 * it ignores --link, which shows at any destination but a new one (`/dN`).
 */
export function isBeyondDockerd({ dockerfile }: Build): boolean {
  return dockerfile.some(
    text => text.includes('--parents') || (/--link(=true)? /.test(text) && !/[ \t"]\/d\d+[^ ]*( b\/"])?$/m.test(text)),
  )
}
