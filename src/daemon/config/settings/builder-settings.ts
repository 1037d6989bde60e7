import type { GarbageSettings } from '../../../../agent/build/garbage.ts'
import type { StepResources } from '../../../../agent/engine/step/step-limits.ts'
import { badConfig, expectObject, integerType, BYTES, type SettingType } from './setting-types.ts'

/** Maps the entitlement names in daemon.json to those of `docker build --allow`. */
const ENTITLEMENTS: Readonly<Record<string, string>> = {
  'network-host': 'network.host',
  'security-insecure': 'security.insecure',
  device: 'device',
}
export interface BuilderSettings {
  readonly entitlements: readonly string[]
  /** Servers on the cluster's own hosts that deployers' builds may fetch from: "HOST" or "HOST:PORT". */
  readonly deployerHosts: readonly string[]
  readonly garbage: GarbageSettings
  readonly resources: StepResources
}
export const DEFAULT_BUILDER: BuilderSettings = {
  entitlements: ['network.host', 'device'],
  deployerHosts: [],
  garbage: { isEnabled: true },
  resources: {},
}
/** The keys of each size in `builder.gc`. A second key is its old name, up to dockerd 27. */
const GARBAGE_SIZES = {
  reservedBytes: ['defaultReservedSpace', 'defaultKeepStorage'],
  maxUsedBytes: ['defaultMaxUsedSpace'],
  minFreeBytes: ['defaultMinFreeSpace'],
} as const
/** Keys of `builder.resources`. */
const RESOURCES = new Map<string, readonly [keyof StepResources, SettingType<number>]>([
  ['memory', ['memoryBytes', BYTES]],
  ['reservedMemory', ['reservedMemoryBytes', BYTES]],
  ['cpuShares', ['cpuShares', integerType(2)]],
  ['processes', ['processes', integerType(0)]],
])
export const BUILDER: SettingType<BuilderSettings> = {
  flagForm: 'words',
  fromFlag: () => DEFAULT_BUILDER,
  fromJson: value => {
    const { entitlements = {}, gc = {}, resources = {}, deployerHosts = [] } = expectObject(value, 'builder')
    const given = new Map(Object.entries(expectObject(entitlements, 'builder.entitlements')))
    for (const [name, isAllowed] of given)
      if (!(name in ENTITLEMENTS) || typeof isAllowed !== 'boolean')
        throw badConfig(`builder.entitlements takes ${Object.keys(ENTITLEMENTS).join(', ')}, each true or false`)
    return {
      entitlements: Object.entries(ENTITLEMENTS).flatMap(([name, entitlement]) =>
        (given.get(name) ?? DEFAULT_BUILDER.entitlements.includes(entitlement)) === true ? [entitlement] : [],
      ),
      deployerHosts: hostsOf(deployerHosts),
      garbage: parseGcSettings(expectObject(gc, 'builder.gc')),
      resources: resourcesOf(expectObject(resources, 'builder.resources')),
    }
  },
}

function hostsOf(given: unknown): readonly string[] {
  const isHost = (text: unknown): text is string =>
    typeof text === 'string' && /^([\w.-]+|\[[\da-f:]+\])(:\d{1,5})?$/i.test(text)
  if (Array.isArray(given) && given.every(isHost)) return given.map(text => text.toLowerCase())
  throw badConfig('builder.deployerHosts is a list of HOST or HOST:PORT, such as ["registry.example.com:5000"]')
}

function resourcesOf(given: Readonly<Record<string, unknown>>): StepResources {
  return Object.fromEntries(
    Object.entries(given).map(([name, value]) => {
      const [field, type] = RESOURCES.get(name) ?? []
      if (field === undefined || type === undefined)
        throw badConfig(`builder.resources takes ${[...RESOURCES.keys()].join(', ')}`)
      return [field, type.fromJson(value, `builder.resources.${name}`)]
    }),
  )
}

function parseGcSettings(given: Readonly<Record<string, unknown>>): GarbageSettings {
  const { enabled = true } = given
  if (typeof enabled !== 'boolean') throw badConfig('builder.gc.enabled must be true or false')
  const sizes = Object.entries(GARBAGE_SIZES).flatMap(([field, names]) => {
    const name = names.find(each => given[each] !== undefined)
    if (name === undefined) return []
    return [[field, BYTES.fromJson(given[name], `builder.gc.${name}`)] as const]
  })
  return { isEnabled: enabled, ...Object.fromEntries(sizes) }
}
