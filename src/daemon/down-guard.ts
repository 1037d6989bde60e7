import { relative } from 'node:path'
import { ShoalError } from '../base/errors.ts'
import { findComposeFiles, findDockerfile } from '../compose/load/find-files.ts'

const MEANING =
  '"shoal down" is not the opposite of "shoal up": it stops every container of this host, and its daemon.\n' +
  'To remove an application and keep its volumes: shoal stack rm NAME (shoal stack ls has the names).'

/**
 * Who comes from Compose types `down` after `up`. So it needs --force in a project's folder, and a yes on a terminal.
 * @throws ShoalError `not-confirmed`
 */
export async function confirmDown(): Promise<void> {
  const folder = process.cwd()
  const project = findDockerfile(folder) ?? findComposeFiles(folder).files[0]
  if (project === undefined && !(process.stdin.isTTY && process.stdout.isTTY)) return
  if (project === undefined && (await isAgreed())) return
  const reason = project === undefined ? '' : `, since ${relative(folder, project)} is here.\n${MEANING}`
  const message = `nothing was stopped${reason}\nTo stop everything on this host: shoal down --force`
  throw new ShoalError('failed-precondition', 'not-confirmed', message)
}

async function isAgreed(): Promise<boolean> {
  process.stdout.write(`${MEANING}\nStop everything on this host? [y/N] `)
  // A terminal delivers whole lines.
  for await (const line of process.stdin) return /^y(es)?$/i.test(String(line).trim())
  return false
}
