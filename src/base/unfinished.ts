import { messageOf, ShoalError } from './errors.ts'

/** An error of a command that stopped halfway. After ctrl-C, the command line prints the notes without the cause. */
export class UnfinishedError extends ShoalError {
  /** What the command has left behind and how to continue, from the innermost step outwards. */
  readonly notes: readonly string[]

  constructor(cause: unknown, note: string) {
    const { kind, code } = cause instanceof ShoalError ? cause : ({ kind: 'unknown', code: 'some-failed' } as const)
    super(kind, code, `${messageOf(cause)}\n${note}`, { cause })
    this.notes = [...(cause instanceof UnfinishedError ? cause.notes : []), note]
  }
}

/**
 * Runs work that changes things in several steps, and adds a note to its error if it fails or is interrupted.
 * @param describe says what is left behind and how to continue; empty if there is nothing to say
 */
export async function withUnfinishedNote<T>(
  describe: () => Promise<string> | string,
  work: () => Promise<T>,
): Promise<T> {
  try {
    return await work()
  } catch (error) {
    const note = await describe()
    throw note === '' ? error : new UnfinishedError(error, note)
  }
}

/**
 * Like `withUnfinishedNote`, but adds the note only if `signal` was aborted. For work whose own errors already say what
 * to do.
 */
export async function withInterruptNote<T>(signal: AbortSignal, note: string, work: () => Promise<T>): Promise<T> {
  return withUnfinishedNote(() => (signal.aborted ? note : ''), work)
}
