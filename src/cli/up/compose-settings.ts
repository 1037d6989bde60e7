/** Compose's own settings: the `COMPOSE_*` variables of the shell and of `.env`. */
import type { Environment } from '../../compose/load/environment.ts'

/** These variables select the environment files, so Compose reads them only from the shell. */
const SHELL_ONLY = ['COMPOSE_ENV_FILES', 'COMPOSE_DISABLE_ENV_FILE']
const HONOURED = [
  'COMPOSE_FILE',
  'COMPOSE_PATH_SEPARATOR',
  'COMPOSE_PROJECT_NAME',
  'COMPOSE_PROFILES',
  'COMPOSE_REMOVE_ORPHANS',
  'COMPOSE_IGNORE_ORPHANS',
]

export interface ComposeSettings {
  readonly removesOrphans: boolean
  readonly ignoresOrphans: boolean
  /** The variables that are set, and have no effect. */
  readonly unsupported: readonly string[]
}

/** The environment files to read; undefined for the default, `.env`. @param flags the values of `--env-file` */
export function chooseEnvFiles(shell: Environment, flags: readonly string[]): readonly string[] | undefined {
  const listed = (shell['COMPOSE_ENV_FILES'] ?? '').split(',').flatMap(file => file.trim() || [])
  const files = flags.length > 0 ? flags : listed
  return files.length > 0 || isOn(shell['COMPOSE_DISABLE_ENV_FILE']) ? files : undefined
}

/** @param variables those of the shell, together with those of the environment files */
export function readComposeSettings(shell: Environment, variables: Environment): ComposeSettings {
  const isHonoured = (name: string): boolean => HONOURED.includes(name) || (SHELL_ONLY.includes(name) && name in shell)
  return {
    removesOrphans: isOn(variables['COMPOSE_REMOVE_ORPHANS']),
    ignoresOrphans: isOn(variables['COMPOSE_IGNORE_ORPHANS']),
    unsupported: Object.keys(variables).filter(
      name => name.startsWith('COMPOSE_') && variables[name] && !isHonoured(name),
    ),
  }
}

/** @param used the variables that the Compose files refer to, which have an effect and get no warning */
export function unsupportedWarnings(
  { unsupported }: ComposeSettings,
  used: { has(name: string): boolean },
): readonly string[] {
  return unsupported
    .filter(name => !used.has(name))
    .map(
      name =>
        `${name} is not supported${SHELL_ONLY.includes(name) ? ' in an environment file' : ''}, and has no effect`,
    )
}

function isOn(value = ''): boolean {
  return /^(1|t|true|y)$/i.test(value.trim())
}
