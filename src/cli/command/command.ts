import type { CliContext } from '../cli-context.ts'
import type { Flags, FlagValues } from './flag.ts'

/** The parsed positional arguments (`words`) and flags of a command. */
export interface Input<F extends Flags> {
  readonly words: readonly string[]
  readonly flags: FlagValues<F>
  /** Names of the flags on the command line, as opposed to those with their initial values. */
  readonly given: ReadonlySet<string>
}

interface Definition<F extends Flags> {
  /** The usage line after the name: `[OPTIONS] CONTAINER [CONTAINER...]`. */
  readonly usage: string
  /** Follows the summary in help: how the command differs from one with a similar name. */
  readonly note?: string
  /** One to three lines for a shell, each with a `# comment` if it does not explain itself. */
  readonly examples: readonly [string, ...string[]]
  /** Minimum and maximum number of arguments; no maximum by default. */
  readonly words: readonly [least: number, most?: number]
  readonly flags: F
  /** Flag parsing stops at the first positional argument, as in `run IMAGE COMMAND --flag`. */
  readonly endsAtWord?: boolean
}

/**
 * A row of the command table, from which help, completion, man pages and the reference are generated. The code of a
 * command is loaded when it runs.
 */
export interface Entry {
  /** The name, then its aliases: `container ls`, `container list`, `ps`. */
  readonly names: readonly [string, ...string[]]
  readonly summary: string
  readonly isHidden?: boolean
  readonly load: () => Promise<Command>
}

/** The commands of a program, with their groups and global flags. */
export interface Table {
  readonly program: string
  readonly entries: readonly Entry[]
  /** Summaries of command groups by name; the empty name has that of the program. */
  readonly groups: Readonly<Record<string, string>>
  /** The commands that the help of a group lists first, below their headings; the empty name is the program. */
  readonly sections: Readonly<Record<string, readonly (readonly [heading: string, words: readonly string[]])[]>>
  /** Commands that the top-level help lists without summaries. Those in no section or topic join the last topic. */
  readonly topics: readonly (readonly [topic: string, words: readonly string[]])[]
  /** Global flags, before the command. */
  readonly flags: Flags
}

export interface Command extends Definition<Flags> {
  readonly run: (context: CliContext, input: Input<Flags>) => Promise<void>
}

/** Defines a command. @param definition its `run` receives flag values that are typed by its `flags` */
export function command<F extends Flags>(
  definition: Definition<F> & { readonly run: (context: CliContext, input: Input<F>) => Promise<void> },
): Command {
  // The cast is safe, because the parser builds the flag values from this definition's `flags`.
  const { run } = definition as unknown as Command
  return {
    ...(definition as unknown as Command),
    run: async (context, input) => run(isTemplate(input.flags['format']) ? verbatim(context) : context, input),
  }
}

function isTemplate(format: unknown): boolean {
  return typeof format === 'string' && format.includes('{{')
}

/**
 * Copies the context and sets `isVerbatim`, so that control characters in a template's output are not escaped. Uses
 * property descriptors, so that the `stdin` getter does not run.
 */
function verbatim(context: CliContext): CliContext {
  return Object.defineProperties({ isVerbatim: true }, Object.getOwnPropertyDescriptors(context)) as CliContext
}
