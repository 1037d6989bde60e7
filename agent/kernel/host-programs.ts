/** Checks the programs installed on this host against the table of required programs. */
import { hasCode } from '../../src/base/errors.ts'
import { PROGRAMS, versionIn, type ProgramName } from '../../src/base/host-needs.ts'
import { installRemedy, tooOld } from '../../src/base/host-remedies.ts'
import { hostFamily, hostSystem } from '../../src/system/host-family.ts'
import type { KernelProcesses } from './kernel.ts'

const VERSION_ARGUMENT = { crun: '--version', runc: '--version', haproxy: '-v', restic: 'version' } as const
type Versioned = keyof typeof VERSION_ARGUMENT

/** The program's version. Undefined if the program is missing or fails; empty if it prints no version. */
export async function askVersion(
  processes: Pick<KernelProcesses, 'run'>,
  name: Versioned,
  program: string = name,
): Promise<string | undefined> {
  try {
    const { code, stdout } = await processes.run([program, VERSION_ARGUMENT[name]])
    return code === 0 ? versionIn(stdout.toString()) : undefined
  } catch (error) {
    if (hasCode(error, 'spawn-failed')) return undefined
    throw error
  }
}

/** Why the installed program is too old, with the remedy. Undefined also if it is missing or names no version. */
export async function whyTooOld(
  processes: Pick<KernelProcesses, 'run'>,
  name: Versioned,
  program: string = name,
): Promise<string | undefined> {
  const version = await askVersion(processes, name, program)
  return version ? tooOld(name, version, hostFamily(), hostSystem()) : undefined
}

/** Installation advice for this host, such as `run "dnf install git-core"`. */
export function howToInstall(name: ProgramName): string {
  return installRemedy(name, hostFamily(), hostSystem())
}

export function isHostProgram(name: string): name is ProgramName {
  return Object.hasOwn(PROGRAMS, name)
}
