/** Generates words with quotes, escapes and variables, as the Dockerfile reference describes them. */
import type { Dice } from './dice.ts'

/** So few that ARG, ENV, the base image and --build-arg often meet. */
export const VARIABLES = ['A', 'B', 'C', 'MODE']
export const VALUES = ['x', 'one', 'v1.2.3', 'a-b-a', 'dir/file.tar.gz', 'two words', '', 'é']
const PREDEFINED = ['TARGETARCH', 'TARGETPLATFORM', 'BUILDOS', 'TARGETVARIANT', 'TARGETSTAGE', 'HTTP_PROXY', 'no_proxy']
const PLAIN = ['x', 'one', 'v1.2.3', 'a-b-a', 'p/q.r', '_', '7']

export function makeName(dice: Dice): string {
  return dice.pick(dice.chance(0.9) ? VARIABLES : PREDEFINED)
}

export function makeExpansion(dice: Dice): string {
  const name = dice.chance(0.05) ? dice.pick(['PATH', 'UNSET', 'HOME']) : makeName(dice)
  const inner = (): string => (dice.chance(0.25) ? makeExpansion(dice) : dice.pick([...PLAIN, '', '"q"']))
  return dice.weighted([
    [4, () => `$${name}`],
    [4, () => `\${${name}}`],
    [4, () => `\${${name}${dice.pick([':-', ':-', '-', ':+', '+'])}${inner()}}`],
    [
      2,
      () =>
        `\${${name}${dice.pick(['#', '##', '%', '%%'])}${dice.pick(['*.', '.*', '*-', '-*', '?', 'v', '*/', 'a'])}}`,
    ],
    [1, () => `\${${name}${dice.pick(['/', '//'])}${dice.pick(['a', '.', '-*', '?', 'o'])}/${inner()}}`],
    [0.03, () => `\${${name}${dice.pick([':?', '?'])}needed}`],
  ])
}

/** One word. `escape` is the Dockerfile's escape character. */
export function makeWord(dice: Dice, escape: string): string {
  const quoted = (): string =>
    dice.chance(0.5)
      ? makeExpansion(dice).replaceAll('"', '')
      : dice.pick(['a b', ' ', "'", '#', '=', 'é', ...['"', '$A', 'n', escape].map(each => escape + each)])
  const piece = (): string =>
    dice.weighted([
      [5, () => dice.pick(PLAIN)],
      [5, () => makeExpansion(dice)],
      [2, () => `"${dice.several(0, 3, quoted).join('')}"`],
      [1, () => `'${dice.pick(['$A', 'a b', '"', '', 'a\\b', '${B:-x}'])}'`],
      [1, () => escape + dice.pick(['$A', ' x', '"', "'", `${escape}x`, 'n', '${B}'])],
      [0.3, () => dice.pick(['$.', 'a=b', 'a#b', '$1', '*', '~', '$$'])],
    ])
  return dice.several(1, dice.chance(0.6) ? 1 : 3, piece).join('')
}

/** The lines of a here-document that is data. */
export function makeDocument(dice: Dice): string[] {
  const fixed = [
    'plain text',
    '\tindented',
    '  # no comment',
    '',
    '"quoted" \'too\'',
    'a\\.b \\\\ \\$A',
    'FROM here',
    'EOF2',
  ]
  return dice.several(1, 3, () => (dice.chance(0.4) ? `value ${makeExpansion(dice)}` : dice.pick(fixed)))
}

/** `<<NAME` in one of its spellings, and the lines that follow the instruction. */
export function makeHeredoc(dice: Dice, name: string, lines: readonly string[]): readonly [string, string] {
  const quote = dice.pick(['', '', '"', "'"])
  const tab = dice.chance(0.25) ? '\t' : ''
  return [`<<${tab === '' ? '' : '-'}${quote}${name}${quote}`, [...lines, name].map(line => `\n${tab}${line}`).join('')]
}
