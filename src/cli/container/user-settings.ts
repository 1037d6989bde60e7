import { splitPair } from '../../base/text/parse-values.ts'
import { configFolder, readClientConfig } from '../../client/config-folder.ts'
import type { ShellContext } from './key-value-files.ts'

type Proxies = Readonly<Record<string, string>>
/** The user's settings in the docker CLI's config.json. */
export interface UserSettings {
  readonly imagesFormat?: string
  readonly networksFormat?: string
  readonly volumesFormat?: string
  readonly pluginsFormat?: string
  readonly secretFormat?: string
  readonly configFormat?: string
  readonly detachKeys?: string
  readonly psFormat?: string
  readonly statsFormat?: string
  /** Proxies by the address of the daemon; `default` for all others. */
  readonly proxies?: Readonly<Record<string, Proxies>>
}

/** Environment variables by their names in config.json. */
const PROXY_VARIABLES: Readonly<Record<string, string>> = {
  httpProxy: 'HTTP_PROXY',
  httpsProxy: 'HTTPS_PROXY',
  noProxy: 'NO_PROXY',
  ftpProxy: 'FTP_PROXY',
  allProxy: 'ALL_PROXY',
}

/** Empty without a config.json. @throws ShoalError `bad-cli-config` */
export function readUserSettings(environment: ShellContext['environment']): UserSettings {
  return readClientConfig(configFolder(environment)) as UserSettings
}

/**
 * The output format of a list command: --format, or else the user's default from config.json, unless --quiet is set.
 */
export function listFormat(
  environment: ShellContext['environment'],
  flags: { readonly format: string | undefined; readonly quiet: boolean },
  name: keyof UserSettings & `${string}Format`,
): string | undefined {
  return flags.format ?? (flags.quiet ? undefined : readUserSettings(environment)[name])
}

/** Adds the proxy variables from config.json to a new container's variables. The container's own take precedence. */
export function withProxies(variables: readonly string[], environment: ShellContext['environment']): readonly string[] {
  const { proxies = {} } = readUserSettings(environment)
  const explicitNames = new Set(variables.map(variable => splitPair(variable)[0]))
  const proxyVariables = Object.entries(proxies[environment['DOCKER_HOST'] ?? ''] ?? proxies['default'] ?? {}).flatMap(
    ([key, value]) => {
      const name = PROXY_VARIABLES[key]
      return name === undefined || value === '' ? [] : [name, name.toLowerCase()].map(one => `${one}=${value}`)
    },
  )
  return [...variables, ...proxyVariables.filter(variable => !explicitNames.has(splitPair(variable)[0]))]
}
