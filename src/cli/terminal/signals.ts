import { closeSync } from 'node:fs'
import { constants } from 'node:os'
import type { CliContext } from '../cli-context.ts'

const FORWARDED_SIGNALS = [
  'SIGHUP',
  'SIGINT',
  'SIGQUIT',
  'SIGTERM',
  'SIGUSR1',
  'SIGUSR2',
  'SIGALRM',
  'SIGCONT',
  'SIGTSTP',
] as const
/**
 * How many SIGINT or SIGTERM signals are forwarded. On the next one the CLI exits, so that the user can leave a
 * container that ignores them.
 */
const INTERRUPTS_MAX = 3

/** Forwards the signals of this process to a container, until disposed. */
export function forwardSignals(context: CliContext, send: (signal: string) => Promise<void>): Disposable {
  let interrupts = 0
  const forward = (signal: NodeJS.Signals): void => {
    if (signal === 'SIGHUP') process.once('exit', releaseTerminal)
    if ((signal === 'SIGINT' || signal === 'SIGTERM') && ++interrupts > INTERRUPTS_MAX) {
      context.stderr.write(`got ${interrupts} interrupt signals: detaching, the container keeps running\n`)
      process.exit(128 + constants.signals[signal])
    }
    // Ignores errors: if the container has exited, its exit status follows.
    send(signal).catch(() => undefined)
  }
  for (const signal of FORWARDED_SIGNALS) process.on(signal, forward)
  return {
    [Symbol.dispose]: () => {
      for (const signal of FORWARDED_SIGNALS) process.off(signal, forward)
    },
  }
}

/** Closes stdio, because at exit Node restores an open terminal's modes, and aborts if the terminal has hung up. */
function releaseTerminal(): void {
  for (const descriptor of [0, 1, 2])
    try {
      closeSync(descriptor)
    } catch {
      // It is closed already.
    }
}
