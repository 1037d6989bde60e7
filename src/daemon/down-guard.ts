import { ShoalError } from '../base/errors.ts'

const QUESTION =
  '"shoal down" is not the opposite of "shoal up": it stops every container of this host, and its daemon.\n' +
  'To remove an application and keep its volumes: shoal compose down in its folder, or shoal stack rm NAME.\n' +
  'Stop everything on this host? [y/N] '

/**
 * Asks for confirmation on a terminal, because Compose users type `down` to undo `up`. Scripts are not asked.
 * @throws ShoalError `not-confirmed`
 */
export async function confirmDown(): Promise<void> {
  if (!(process.stdin.isTTY && process.stdout.isTTY) || (await askUser())) return
  const message = 'nothing was stopped. To stop everything on this host: shoal down --force'
  throw new ShoalError('failed-precondition', 'not-confirmed', message)
}

async function askUser(): Promise<boolean> {
  process.stdout.write(QUESTION)
  // A terminal delivers whole lines.
  for await (const line of process.stdin) return /^y(es)?$/i.test(String(line).trim())
  return false
}
