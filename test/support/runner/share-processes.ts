import { dirname } from 'node:path'
import { KNOWN_FLAKY } from './exceptions.ts'

const FILES_PER_PROCESS_MAX = 16
/** Hooks outside of a suite would run for the tests of all files, and the rest is state of the whole process. */
const NEEDS_OWN_PROCESS =
  /^(before|after)(Each)?\(|process\.(env|chdir|on|memory|umask|set|exit|getActive)|globalThis|[^.]mock\./m
/** Simulations and contracts take long anyway, and some guard all sockets of their process. */
const OWN_FOLDER = 'test/'

/**
 * Groups neighbouring files to run in one process. Most unit tests take less time than loading the modules that they
 * have in common.
 * @returns the files of each process, by its name in reports
 */
export function shareProcesses(
  files: readonly string[],
  sourceOf: (file: string) => string,
): ReadonlyMap<string, readonly string[]> {
  const groups: string[][] = []
  const open = new Map<string, string[]>()
  for (const file of files) {
    const isAlone =
      file.startsWith(OWN_FOLDER) || Object.hasOwn(KNOWN_FLAKY, file) || NEEDS_OWN_PROCESS.test(sourceOf(file))
    const area = isAlone ? file : dirname(file).split('/', 2).join('/')
    const group = open.get(area)
    if (group !== undefined && group.length < FILES_PER_PROCESS_MAX) group.push(file)
    else {
      const next = [file]
      groups.push(next)
      open.set(area, next)
    }
  }
  return new Map(groups.map(group => [nameOf(group), group]))
}

function nameOf([first = '', ...others]: readonly string[]): string {
  return others.length === 0 ? first : `${first} and ${others.length} more`
}
