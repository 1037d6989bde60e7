import { addAbortSignal } from 'node:stream'
import type { CliContext } from './cli-context.ts'

/** Maximum length of an answer. */
const LINE_CHARACTERS_MAX = 64 * 1024
const [CTRL_C, CTRL_D, BACKSPACE, DELETE] = ['\u0003', '\u0004', '\b', '\u007f']

export function isInteractive({ stdin, stdout }: CliContext): boolean {
  return stdout.isTTY === true && stdin.isTTY === true
}

/** Asks for a `y`, from a terminal or a pipe. Any other answer, and the end of the input, mean no. */
export async function confirm(context: CliContext, question: string): Promise<boolean> {
  const answer = await ask(context, `${question} [y/N] `)
  if (context.stdin.isTTY !== true) context.stdout.write('\n')
  return answer.toLowerCase() === 'y'
}

/** Prompts for a line of standard input. @returns the trimmed line; empty at the end of the input */
export async function ask(context: CliContext, question: string): Promise<string> {
  context.stdout.write(question)
  let text = ''
  for await (const chunk of chunksOf(context)) {
    text += chunk
    const end = text.indexOf('\n')
    if (end < 0 && text.length < LINE_CHARACTERS_MAX) continue
    // The rest answers the next question.
    if (end >= 0 && end + 1 < text.length) context.stdin.unshift(Buffer.from(text.slice(end + 1)))
    text = end < 0 ? text : text.slice(0, end)
    break
  }
  context.stdin.pause()
  return text.trim()
}

/** Like `ask`, but a terminal does not echo the input. */
export async function askHidden(context: CliContext, question: string): Promise<string> {
  const { stdin, stdout } = context
  stdout.write(question)
  stdin.setRawMode?.(true)
  try {
    let text = ''
    for await (const chunk of chunksOf(context))
      for (const character of chunk) {
        if (character === '\r' || character === '\n' || character === CTRL_D) return text.trim()
        // A raw terminal sends ctrl-C as a character. The event is emitted because Windows cannot send signals.
        if (character === CTRL_C) process.emit('SIGINT', 'SIGINT')
        else if (character === BACKSPACE || character === DELETE) text = Array.from(text).slice(0, -1).join('')
        else text += character
      }
    return text.trim()
  } finally {
    stdin.setRawMode?.(false)
    stdin.pause()
    stdout.write('\n')
  }
}

/** Yields chunks of standard input, and leaves the stream open for the next reader. Throws on an interrupt. */
async function* chunksOf({ stdin, signal }: CliContext): AsyncIterable<string> {
  addAbortSignal(signal, stdin)
  for await (const chunk of stdin.iterator({ destroyOnReturn: false })) yield String(chunk)
}
