import type { Duplex, Readable } from 'node:stream'
import { DetachScanner, parseDetachKeys } from '../../base/detach-keys.ts'
import type { CliContext } from '../cli-context.ts'
import { badUsage } from '../command/parse.ts'
import { readFrames } from '../output/framed-stream.ts'
import { writeOutput } from '../output/write-output.ts'

const DEFAULT_DETACH_KEYS = 'ctrl-p,ctrl-q'

export interface RelayOptions {
  /** The remote program has a TTY, so its output is a raw stream, without Docker's stdout/stderr multiplexing. */
  readonly hasTerminal: boolean
  /** Send standard input to the program. */
  readonly hasInput: boolean
  readonly detachKeys?: string | undefined
}

/**
 * Connects standard input and output to a program, until it exits or the detach keys are pressed. If it has a terminal,
 * the local one is in raw mode and sends every key, also ctrl-C. Destroys the stream.
 * @throws ShoalError `bad-usage` for invalid detach keys
 */
export async function relayStdio(
  context: CliContext,
  stream: Duplex,
  options: RelayOptions,
): Promise<'ended' | 'detached'> {
  const { hasTerminal, hasInput } = options
  const isRaw = hasTerminal && hasInput && context.stdin.isTTY === true
  try {
    const keys = isRaw ? detachKeysOf(options.detachKeys) : []
    if (isRaw) context.stdin.setRawMode?.(true)
    const output = copyOutput(context, stream, hasTerminal).then(() => 'ended' as const)
    return await (hasInput ? Promise.race([output, sendInput(context.stdin, stream, keys)]) : output)
  } finally {
    if (isRaw) context.stdin.setRawMode?.(false)
    if (hasInput) context.stdin.removeAllListeners('data').pause()
    stream.destroy()
  }
}

/** @throws ShoalError `bad-usage` */
export function detachKeysOf(text = DEFAULT_DETACH_KEYS): readonly number[] {
  const keys = parseDetachKeys(text === '' ? DEFAULT_DETACH_KEYS : text)
  if (keys === undefined) throw badUsage(`invalid detach keys (${text}): use the form ctrl-p,ctrl-q or ctrl-x`)
  return keys
}

/** Copies the output of a container or exec until its end. */
export async function copyOutput(context: CliContext, stream: Readable, hasTerminal: boolean): Promise<void> {
  if (hasTerminal) for await (const chunk of stream) await writeOutput(context.stdout, chunk as Buffer)
  else
    for await (const { stream: to, data } of readFrames(stream))
      await writeOutput(to === 2 ? context.stderr : context.stdout, data)
}

/** Sends standard input. Resolves only when the detach keys are pressed. */
function sendInput(input: Readable, stream: Duplex, keys: readonly number[]): Promise<'detached'> {
  const scanner = new DetachScanner(keys)
  stream.on('drain', () => input.resume())
  // The program may exit during a write.
  stream.on('error', () => undefined)
  return new Promise(resolve => {
    input.on('data', (chunk: Buffer) => {
      const { bytes, detached } = scanner.push(chunk)
      if (bytes.length > 0 && !stream.write(bytes)) input.pause()
      if (detached) resolve('detached')
    })
    input.once('end', () => stream.end())
  })
}
