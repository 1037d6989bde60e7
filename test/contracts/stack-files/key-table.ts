import { KEY_RULES, type Verdict } from '../../../src/compose/convert/key-rules.ts'

const WORDS: Readonly<Record<Verdict, string>> = {
  effect: 'yes',
  shoal: 'Shoal only',
  warned: 'no, with a warning',
  refused: 'refused',
}

/** The rules as the table of docs/reference/stack-files.md, neighbours with the same answer in one row. */
export function keyTable(): string {
  const rows: { readonly keys: string[]; readonly answer: string }[] = []
  for (const [key, { verdict, note }] of KEY_RULES) {
    const needsUp = verdict === 'refused' && note.includes('deploy with `shoal up`')
    const answer = `${needsUp ? 'only with `shoal up`' : WORDS[verdict]} | ${note}`
    const last = rows.at(-1)
    if (last?.answer === answer && last.keys.length < ROW_KEYS_MAX) last.keys.push(key)
    else rows.push({ keys: [key], answer })
  }
  return [
    '| key | takes effect | notes |',
    '|---|---|---|',
    ...rows.map(({ keys, answer }) => `| ${keys.map(shown).join('<br>')} | ${answer} |`.replace(/ +\|$/, ' |')),
  ].join('\n')
}

/** More are no row. */
const ROW_KEYS_MAX = 12

function shown(key: string): string {
  return `\`${key.replace(/^services\.<name>\./, '')}\``
}
