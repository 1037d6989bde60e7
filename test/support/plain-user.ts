/** A user without root, for tests of a newcomer's first steps. */
import { execFileSync } from 'node:child_process'
import { cpSync, existsSync, mkdirSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'

const output = (program: string, ...args: readonly string[]): string =>
  execFileSync(program, args, { encoding: 'utf8', maxBuffer: 2 ** 26 })

/** npm passes root's paths on to its scripts in these variables. */
const ROOTS_VARIABLES = Object.keys(process.env).filter(name => /^(npm_|XDG_|NODE_TEST|CI$)/.test(name))

/** The start of a command line, to be followed by the arguments of `env`. */
export const AS_NOBODY = [
  ...['setpriv', '--reuid=nobody', '--regid=nogroup', '--clear-groups', 'env'],
  ...ROOTS_VARIABLES.map(name => `--unset=${name}`),
]

/** Copies this checkout's sources to HOME/shoal, and gives the whole home folder to the user. */
export function cloneForNobody(home: string): void {
  const paths = output('git', 'ls-files', '-z', '--cached', '--others', '--exclude-standard').split('\0')
  for (const path of paths.filter(existsSync)) cpSync(path, join(home, 'shoal', path))
  output('chown', '-hR', 'nobody:nogroup', home)
}

/** Fills a folder with links to programs, for a PATH that has no others. */
export function linkPrograms(folder: string, names: readonly string[]): void {
  mkdirSync(folder, { recursive: true })
  for (const name of names) symlinkSync(output('bash', '-c', 'type -P "$0"', name).trim(), join(folder, name))
}
