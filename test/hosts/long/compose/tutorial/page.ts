/** Reads the files and commands of a tutorial out of its Markdown. */
import assert from 'node:assert/strict'

export type Step =
  | { readonly kind: 'file'; readonly name: string; readonly text: string }
  | { readonly kind: 'command'; readonly line: string; readonly output: string }

export interface Section {
  readonly title: string
  readonly steps: readonly Step[]
}

/** A code block, with the paragraph before it. */
const BLOCK = /((?:^.+\n)+)\n```(\w*)\n([^]*?)^```$/gm
const OMISSION = '…'

/** Sections with steps. Each code block is either a `console` session or a file that its paragraph names. */
export function readSections(page: string): readonly Section[] {
  return page
    .split(/^## /m)
    .map(text => ({ title: text.slice(0, text.indexOf('\n')), steps: [...text.matchAll(BLOCK)].flatMap(stepsOf) }))
    .filter(({ steps }) => steps.length > 0)
}

function stepsOf([, paragraph = '', language, text = '']: RegExpExecArray): readonly Step[] {
  if (language === 'console')
    return text
      .split(/^\$ /m)
      .slice(1)
      .map(session => {
        const [line = '', ...output] = session.split('\n')
        return { kind: 'command', line, output: output.join('\n') }
      })
  const name = /save\s+this\s+as\s+`(.+?)`/i.exec(paragraph)?.[1]
  assert(name !== undefined, `this block is neither a console session nor a named file:\n${text}`)
  return [{ kind: 'file', name, text }]
}

/**
 * Whether a command printed what the page shows. An omission stands for any text, and spacing does not count.
 * @param varying what differs from run to run, such as identifiers
 */
export function isShown(printed: string, shown: string, varying: readonly RegExp[]): boolean {
  const plain = (text: string): string =>
    varying.reduce((rest, pattern) => rest.replace(pattern, '#'), text).replace(/\s+/g, '')
  const parts = shown.split(OMISSION).map(part => plain(part).replace(/[\\^$.*+?()[\]{}|]/g, '\\$&'))
  return new RegExp(`^${parts.join('.*')}$`).test(plain(printed))
}
