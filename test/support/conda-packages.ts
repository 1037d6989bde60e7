import { existsSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { run } from './lab.ts'

/** Some 100 MiB for each package, the first time. */
const INSTALL_MS = 300_000

/**
 * Installs packages of conda-forge into a folder, unless it has the program.
 * @returns why they are missing; false when they are there
 */
export async function missingPackages(
  folder: string,
  program: string,
  packages: readonly string[],
): Promise<string | false> {
  if (existsSync(join(folder, 'bin', program))) return false
  // Other test files may install them at the same time.
  const own = `${folder}-${process.pid}`
  // Compiling all of Ansible's Python ahead would take minutes.
  const args = ['create', '-y', '--no-pyc', '-p', own, '-c', 'conda-forge', ...packages]
  const { status, stderr } = await run('micromamba', args, { timeoutMs: INSTALL_MS })
  if (status !== 0) return `needs micromamba and conda-forge: ${stderr.trim().slice(-200)}`
  try {
    renameSync(own, folder)
  } catch {
    rmSync(own, { recursive: true })
  }
  return false
}
