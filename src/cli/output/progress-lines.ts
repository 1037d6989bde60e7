import type { Readable } from 'node:stream'
import { ShoalError } from '../../base/errors.ts'
import { printable, printableLine } from '../../base/text/printable.ts'
import type { CliContext } from '../cli-context.ts'
import { jsonLines } from '../../base/text/json-lines.ts'

/** A progress message of a pull, push, load or build. */
interface ProgressMessage {
  readonly id?: string
  readonly status?: string
  readonly stream?: string
  readonly progress?: string
  readonly error?: string
  readonly errorDetail?: { readonly message?: string }
  readonly aux?: unknown
}

/**
 * Prints a JSON progress stream: on a terminal with one line per ID, elsewhere only status changes. Quiet prints
 * nothing.
 * @throws ShoalError `api-error` with the daemon's text for a failed operation
 */
export async function printProgress(
  context: CliContext,
  stream: Readable,
  options: { readonly isQuiet?: boolean } = {},
): Promise<void> {
  const out = context.stdout
  const rows = new Map<string, number>()
  for await (const message of jsonLines<ProgressMessage>(stream)) {
    const failure = message.errorDetail?.message ?? message.error
    if (failure !== undefined) throw new ShoalError('unknown', 'api-error', failure)
    if (options.isQuiet === true || message.aux !== undefined) continue
    if (message.stream !== undefined) out.write(message.stream)
    else if (out.isTTY === true && message.id !== undefined) drawRow(context, rows, message.id, message)
    else if (message.progress === undefined || message.progress === '')
      out.write(printable(`${message.id === undefined ? '' : `${message.id}: `}${message.status ?? ''}\n`))
  }
}

/** Moves the cursor up to the line of the ID, rewrites it, and moves back down. */
function drawRow(
  { stdout }: CliContext,
  rows: Map<string, number>,
  id: string,
  { status = '', progress = '' }: ProgressMessage,
): void {
  const known = rows.get(id)
  if (known === undefined) {
    rows.set(id, rows.size)
    stdout.write('\n')
  }
  const up = rows.size - (rows.get(id) ?? 0)
  const text = printableLine(`${id}: ${status} ${progress}`)
    .trimEnd()
    .slice(0, Math.max(20, (stdout.columns || 80) - 1))
  stdout.write(`\u001b[${up}A\r\u001b[2K${text}\r\u001b[${up}B`)
}
