import type { CliContext } from '../cli-context.ts'

/** A window size, with the API's names for height and width. */
export type WindowSize = Readonly<Record<'h' | 'w', number>>

export function windowSize({ stdout }: CliContext): WindowSize | undefined {
  const { isTTY, rows = 0, columns = 0 } = stdout
  return isTTY === true && rows > 0 && columns > 0 ? { h: rows, w: columns } : undefined
}

/** The `ConsoleSize` field of a create or exec request, so that the program starts with the right window size. */
export function consoleSize(context: CliContext): { readonly ConsoleSize?: readonly [number, number] } {
  const size = windowSize(context)
  return size === undefined ? {} : { ConsoleSize: [size.h, size.w] }
}

/** Forwards changes of the window size, until disposed. */
export function forwardResizes(context: CliContext, resize: (size: WindowSize) => Promise<unknown>): Disposable {
  const forward = (): void => {
    const size = windowSize(context)
    // Ignores errors: the program may have exited.
    if (size !== undefined) resize(size).catch(() => undefined)
  }
  context.stdout.on('resize', forward)
  return {
    [Symbol.dispose]: () => {
      context.stdout.off('resize', forward)
    },
  }
}
