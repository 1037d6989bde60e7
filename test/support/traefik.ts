import { homedir } from 'node:os'
import { join } from 'node:path'
import { missingPackages } from './conda-packages.ts'

/** The accepted differences and the measured figures are those of this version. */
const VERSION = '3.7.1'
const FOLDER = join(homedir(), `.cache/shoal/traefik-${VERSION}`)
export const TRAEFIK = join(FOLDER, 'bin/traefik')

/** Installs conda-forge's Traefik if need be: Debian has none. @returns why it is missing; false when it is there */
export async function missingTraefik(): Promise<string | false> {
  return missingPackages(FOLDER, 'traefik', [`traefik=${VERSION}`])
}
