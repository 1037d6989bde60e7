import { existsSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { run } from '../support/lab.ts'

const FOLDER = join(homedir(), '.cache/shoal/traefik')
const INSTALL_MS = 300_000

/** Installs conda-forge's Traefik if need be: Debian has none. @returns the path of the program */
export async function installTraefik(): Promise<string> {
  const program = join(FOLDER, 'bin/traefik')
  if (existsSync(program)) return program
  const args = ['create', '-y', '-p', FOLDER, '--override-channels', '-c', 'conda-forge', 'traefik']
  const { status, stderr } = await run('micromamba', args, { timeoutMs: INSTALL_MS })
  if (status !== 0) throw new Error(`Traefik needs micromamba and conda-forge: ${stderr.trim().slice(-200)}`)
  return program
}
