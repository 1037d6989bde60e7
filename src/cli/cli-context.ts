import type { Readable, Writable } from 'node:stream'
import type { Clock } from '../base/clock.ts'
import { maskValues, printable } from '../base/text/printable.ts'
import type { ApiClient } from '../client/api-client.ts'
import type { ConnectionOptions } from '../client/resolve-endpoint.ts'
import type { SopsFiles } from '../compose/sops/sops-files.ts'

/** What a command knows of files in sops format. */
export interface SopsState {
  /** From SHOAL_AGE_KEY: the only keys to use. */
  readonly ageKey?: string | undefined
  /** Decrypted values, which errors and warnings must not quote. */
  readonly values: Set<string>
  /** Created at first use. */
  files?: SopsFiles
}

/** The environment of a command: API client, streams, clock and flags. */
export interface CliContext {
  /** Created at first use. */
  readonly api: () => ApiClient
  readonly clock: Clock
  readonly stdin: Readable & { readonly isTTY?: boolean; setRawMode?(mode: boolean): unknown }
  readonly stdout: Writable & { readonly isTTY?: boolean; readonly columns?: number; readonly rows?: number }
  readonly stderr: Writable & { readonly isTTY?: boolean }
  readonly environment: Readonly<Record<string, string | undefined>>
  readonly sops?: SopsState
  /** The global flags that select the daemon. */
  readonly connection?: ConnectionOptions
  /** The user's template makes the output, which may be data for a script, or have colours. */
  readonly isVerbatim?: boolean
  /** Lines to show below any progress, about what it waits for. */
  readonly progressNotes?: () => readonly string[]
  /** Aborted by ctrl-C. */
  readonly signal: AbortSignal
  /** Sets the exit status of the process. */
  setExitCode(code: number): void
}

/** Prints a line (nothing for an empty text). Control characters in it are escaped. */
export function print(context: CliContext, text: string): void {
  if (text !== '') context.stdout.write(`${context.isVerbatim === true ? text : printable(text)}\n`)
}

/** Prints a line to standard error, for a text that comes from a daemon, a registry or a file. */
export function printError({ stderr, sops }: Pick<CliContext, 'stderr' | 'sops'>, text: string): void {
  stderr.write(`${printable(maskValues(text, sops?.values))}\n`)
}
