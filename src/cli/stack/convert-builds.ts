import { homedir } from 'node:os'
import { dirname, resolve } from 'node:path'
import { faultAt, type Scope } from '../../compose/convert/scope.ts'
import type { BuildModel } from '../../compose/model-service.ts'
import type { BuildFlags } from '../build/build-flags.ts'
import { isAddress } from '../build/context-kinds.ts'

/** An image that `stack deploy --build` builds before the deployment. */
export interface StackBuild {
  readonly image: string
  /** A folder of this host, or a URL. */
  readonly context: string
  /** The build flags that the stack file sets. */
  readonly flags: Partial<BuildFlags>
  /** The text of `dockerfile_inline`. */
  readonly dockerfile?: string
}

const SERVICE_PREFIX = 'service:'

/** The builds of a stack in dependency order: an image that is another build's context comes first. */
export function convertBuilds(scope: Scope): readonly StackBuild[] {
  const builds = new Map<string, StackBuild>()
  const add = (name: string, dependents: readonly string[]): void => {
    const { build, image = '' } = scope.model.services[name] ?? {}
    if (build === undefined || image === '' || builds.has(name)) return
    for (const [key, value] of Object.entries(build.additional_contexts ?? {})) {
      if (!value.startsWith(SERVICE_PREFIX)) continue
      const other = value.slice(SERVICE_PREFIX.length)
      const place = ['services', name, 'build', 'additional_contexts', key]
      if (!scope.model.services[other]?.image) throw faultAt(scope, place, `"${other}" is not a service with an image`)
      if ([...dependents, name].includes(other))
        throw faultAt(scope, place, `the build of "${other}" would need itself`)
      add(other, [...dependents, name])
    }
    builds.set(name, convertBuild(scope, name, image, build))
  }
  for (const name of Object.keys(scope.model.services)) add(name, [])
  return [...builds.values()]
}

function convertBuild(scope: Scope, name: string, image: string, build: BuildModel): StackBuild {
  const folder = dirname(scope.model.placeOf(['services', name, 'build'])?.file ?? '.')
  const { dockerfile_inline: text, context = folder, dockerfile } = build
  const contextOf = (value: string): string =>
    value.startsWith(SERVICE_PREFIX)
      ? `docker-image://${scope.model.services[value.slice(SERVICE_PREFIX.length)]?.image ?? ''}`
      : value
  const sshKeyPath = (path: string): string => resolve(folder, path.replace(/^~(?=[\\/])/, homedir))
  const file = dockerfile === undefined || isAddress(context) ? dockerfile : resolve(context, dockerfile)
  const flags = {
    tag: [image, ...(build.tags ?? [])],
    file: text === undefined ? file : '-',
    'build-arg': Object.entries(build.args ?? {}).map(([key, value]) => (value === null ? key : `${key}=${value}`)),
    'build-context': Object.entries(build.additional_contexts ?? {}).map(
      ([key, value]) => `${key}=${contextOf(value)}`,
    ),
    label: pairs(build.labels),
    target: build.target,
    'no-cache': build.no_cache === true,
    'no-cache-filter': build.no_cache_filter ?? [],
    pull: build.pull === true,
    network: build.network,
    platform: build.platforms ?? [scope.model.services[name]?.platform || []].flat(),
    'cache-from': build.cache_from ?? [],
    'cache-to': build.cache_to ?? [],
    allow: [...(build.entitlements ?? []), ...(build.privileged === true ? ['security.insecure'] : [])],
    provenance: build.provenance,
    sbom: build.sbom,
    'add-host': build.extra_hosts ?? [],
    'shm-size': build.shm_size,
    ulimit: Object.entries(build.ulimits ?? {}).map(([name, { soft, hard }]) => `${name}=${soft}:${hard}`),
    ...secretsOf(scope, name, build),
    ssh: Object.entries(build.ssh ?? {}).map(([id, paths]) =>
      paths === '' ? id : `${id}=${paths.split(',').map(sshKeyPath).join(',')}`,
    ),
  }
  return { image, context, ...(text === undefined ? {} : { dockerfile: text }), flags }
}

/**
 * The secrets of a build. Decrypted values and command output are passed in memory, and so are the values of variables,
 * which may come from `.env`. The build reads plain files itself.
 */
function secretsOf(scope: Scope, name: string, build: BuildModel): Pick<BuildFlags, 'secret' | 'secretData'> {
  const secretData = new Map<string, Uint8Array>()
  const secret = (build.secrets ?? []).flatMap(({ source = '', target = source }, at) => {
    const { data, environment, 'x-sops': isDecrypted, 'x-command': command } = scope.model.secrets[source] ?? {}
    const hasDecryptedVariable = scope.model.decrypted?.some(([kind, key]) => kind === 'secrets' && key === source)
    if (data !== undefined && environment !== undefined) secretData.set(target, data)
    if (data === undefined || (isDecrypted !== true && command === undefined && hasDecryptedVariable !== true))
      return secretOf(scope, [name, at], source, target)
    secretData.set(target, data)
    return []
  })
  return { secret, ...(secretData.size > 0 && { secretData }) }
}

/** A secret in the format of --secret. */
function secretOf(scope: Scope, [name, at]: readonly [string, number], source: string, target: string): string {
  const secret = scope.model.secrets[source]
  if (secret?.file !== undefined) return `id=${target},src=${secret.file}`
  if (secret?.environment !== undefined) return `id=${target},env=${secret.environment}`
  throw faultAt(
    scope,
    ['services', name, 'build', 'secrets', at],
    `"${source}" is not a top-level secret with a file or an environment variable`,
  )
}

function pairs(map: Readonly<Record<string, string>> = {}): readonly string[] {
  return Object.entries(map).map(([key, value]) => `${key}=${value}`)
}
