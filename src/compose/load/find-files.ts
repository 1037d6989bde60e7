import { statSync } from 'node:fs'
import { delimiter, dirname, join, resolve } from 'node:path'
import type { SopsFiles } from '../sops/sops-files.ts'
import { Budget } from './budget.ts'
import { Decrypted } from './decrypted.ts'
import { withEnvFiles, type Environment } from './environment.ts'
import { Faults } from './faults.ts'
import { TextFiles } from './text-files.ts'

/** NAMES and OVERRIDES are in Compose's order of preference. */
const NAMES = ['compose.yaml', 'compose.yml', 'docker-compose.yml', 'docker-compose.yaml']
const OVERRIDES = [
  'compose.override.yml',
  'compose.override.yaml',
  'docker-compose.override.yml',
  'docker-compose.override.yaml',
]

export interface FoundFiles {
  /** In the order in which they are merged; none if there is no Compose file. */
  readonly files: readonly string[]
  /** Files with a default name that are ignored because another name takes precedence. */
  readonly ignored: readonly string[]
}

/** The files that Compose reads without `-f`: those of COMPOSE_FILE, else of this folder or the nearest one above. */
export function findComposeFiles(folder: string, variables: Environment = {}): FoundFiles {
  const listed = (variables['COMPOSE_FILE'] ?? '').split(variables['COMPOSE_PATH_SEPARATOR'] || delimiter)
  const named = listed.map(file => file.trim()).filter(file => file !== '')
  if (named.length > 0) return { files: named.map(file => resolve(folder, file)), ignored: [] }
  for (let at = resolve(folder); ; at = dirname(at)) {
    const [main, ...others] = filesIn(at, NAMES)
    if (main !== undefined) {
      const overrides = filesIn(at, OVERRIDES)
      return { files: [main, ...overrides.slice(0, 1)], ignored: [...others, ...overrides.slice(1)] }
    }
    if (dirname(at) === at) return { files: [], ignored: [] }
  }
}

export function findDockerfile(folder: string): string | undefined {
  return filesIn(folder, ['Dockerfile', 'dockerfile', 'Containerfile'])[0]
}

/**
 * Adds `envFiles`, or else the folder's `.env`, to the environment, for settings such as COMPOSE_FILE. Errors in the
 * files are ignored here; the loader reports them later.
 */
export function composeVariables(
  folder: string,
  environment: Environment,
  envFiles: readonly string[] | undefined,
  sops?: SopsFiles,
): Environment {
  const files = new TextFiles(folder, new Uint8Array())
  const sources = { files, faults: new Faults(), budget: new Budget(), decrypted: new Decrypted(files, sops) }
  return withEnvFiles(environment, envFiles ?? filesIn(folder, ['.env']), sources)
}

function filesIn(folder: string, names: readonly string[]): readonly string[] {
  return names.map(name => join(folder, name)).filter(isFile)
}

function isFile(path: string): boolean {
  try {
    return statSync(path).isFile()
  } catch {
    // The file is missing, or is in a parent folder that this user may not read.
    return false
  }
}
