import { parseIp } from '../../../base/ip-address.ts'
import { splitPair } from '../../../base/text/parse-values.ts'
import type { Environment } from '../../../client/environment.ts'
import { ulimitOf } from '../../container/ulimit.ts'
import { withProxies } from '../../container/user-settings.ts'
import { badValue, objectOf, splitFields } from '../../container/values.ts'
import { LIMIT_OPTIONS, type BuildFlags } from '../build-flags.ts'
import type { BuildWorker } from '../connect-builder.ts'
import { isFalse, isTrue, parseTypedAttributes } from './attributes.ts'

type Options = Readonly<Record<string, string>>
type Entries = readonly (readonly [string, string | number | undefined])[]

/** The options of the Dockerfile frontend, except those for inputs and caches. @throws `bad-usage` */
export function frontendOptions(flags: BuildFlags, environment: Environment, worker: BuildWorker): Options {
  const stages = flags['no-cache-filter'].join(',')
  const list = (items: readonly string[]): string | undefined => items.join(',') || undefined
  const args = buildArguments(flags['build-arg'], environment)
  const entries: Entries = [
    ['target', flags.target || undefined],
    ['no-cache', flags['no-cache'] ? '' : stages || undefined],
    ['image-resolve-mode', flags.pull ? 'pull' : 'local'],
    ['platform', list(platformsOf(flags, environment))],
    ['multi-platform', isTrue(args['BUILDKIT_MULTI_PLATFORM']) ? 'true' : undefined],
    ['force-network-mode', ['host', 'none'].find(mode => mode === flags.network)],
    ['add-hosts', list(flags['add-host'].flatMap(text => readHosts(text, worker.hostGateway)))],
    ['shm-size', flags['shm-size'] || undefined],
    ['ulimit', list(flags.ulimit.map(ulimitOf).map(({ Name, Soft, Hard }) => `${Name}=${Soft}:${Hard}`))],
    ['cgroup-parent', flags['cgroup-parent'] || undefined],
    ...LIMIT_OPTIONS.map(([flag, option]) => [option, flags[flag] || undefined] as const),
    ...withPrefix('build-arg:', args),
    ...withPrefix('label:', objectOf(flags.label)),
    ...withPrefix('attest:', attestations(flags, environment, worker)),
  ]
  return Object.fromEntries(entries.flatMap(([name, value]) => (value === undefined ? [] : [[name, String(value)]])))
}

export function platformsOf({ platform }: Pick<BuildFlags, 'platform'>, environment: Environment): readonly string[] {
  const localPlatform = `linux/${process.arch === 'x64' ? 'amd64' : process.arch}`
  const names = (platform.length > 0 ? platform.join(',') : (environment['DOCKER_DEFAULT_PLATFORM'] ?? '')).split(',')
  const all = names.map(name => name.trim().toLowerCase()).map(name => (name === 'local' ? localPlatform : name))
  return [...new Set(all)].filter(name => name !== '')
}

function withPrefix(prefix: string, values: Options): Entries {
  return Object.entries(values).map(([name, value]) => [`${prefix}${name}`, value])
}

/** `NAME` without a value takes it from the environment, else from the Dockerfile. */
function buildArguments(texts: readonly string[], environment: Environment): Options {
  const given = [...(environment['SOURCE_DATE_EPOCH'] ? ['SOURCE_DATE_EPOCH'] : []), ...texts].flatMap(text => {
    const [name, value = environment[name]] = splitPair(text)
    if (name === '') throw badValue('build-arg', text, 'the name is missing')
    return value === undefined ? [] : [[name, value] as const]
  })
  const names = new Set(given.map(([name]) => name.toLowerCase()))
  const proxies = Object.entries(objectOf(withProxies([], environment)))
  return Object.fromEntries([...proxies.filter(([name]) => !names.has(name.toLowerCase())), ...given])
}

/** Parses an --add-host value, "NAME:IP" or "NAME=IP". Commas separate entries, or addresses of one name. */
function readHosts(text: string, hostGateway: string): readonly string[] {
  let name = ''
  return splitFields('add-host', text).map(field => {
    const bare = (address: string): string => address.replace(/^\[(.*)\]$/, '$1')
    const [, host = name, given = ''] =
      parseIp(bare(field)) === undefined ? (/^([^=]+)=(.*)$/.exec(field) ?? /^([^:]+):(.*)$/.exec(field) ?? []) : []
    const address = bare(given || field)
    name = host
    if (name === '' || (address !== 'host-gateway' && parseIp(address) === undefined))
      throw badValue('add-host', text, 'it is NAME:IP, or NAME:host-gateway')
    return `${name}=${address === 'host-gateway' ? hostGateway : address}`
  })
}

/** The attributes of each attestation, by its type. */
function attestations(flags: BuildFlags, environment: Environment, worker: BuildWorker): Options {
  const expandShorthand = (type: string, text = ''): string =>
    text === '' ? '' : `type=${type},${isTrue(text) || isFalse(text) ? `disabled=${isFalse(text)}` : text}`
  const found = new Map<string, string | undefined>()
  for (const text of [
    ...flags.attest,
    expandShorthand('provenance', flags.provenance),
    expandShorthand('sbom', flags.sbom),
  ]) {
    if (text === '') continue
    const { type, attrs } = parseTypedAttributes('attest', text)
    if (found.has(type)) throw badValue('attest', text, `${type} is given twice`)
    found.set(type, isTrue(attrs['disabled']) ? undefined : text.replace(/,disabled=\w+/, ''))
  }
  // Provenance is on by default if the daemon supports attestations (`hasManifests`).
  if (!found.has('provenance') && worker.hasManifests && !isTrue(environment['BUILDX_NO_DEFAULT_ATTESTATIONS']))
    found.set('provenance', 'mode=min,inline-only=true')
  return Object.fromEntries([...found].flatMap(([type, text]) => (text === undefined ? [] : [[type, text]])))
}
