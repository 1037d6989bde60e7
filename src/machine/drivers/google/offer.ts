import type { ProviderApi } from '../cloud/provider-api.ts'
import { unlessForbidden, unlessMissing } from '../cloud/provider-errors.ts'
import type { CallContext, Offer, Request } from '../cloud/provider.ts'
import { chooseSize, quotaObstacle, type Catalog, type Quota, type Size } from '../cloud/sizes.ts'
import { badOption, unknownChoice, wholeNumber } from '../driver-options.ts'
import { list, TITLE } from './compute-api.ts'

/** The machine series to suggest: general-purpose ones whose quotas the API reports. */
const SUGGESTED = /^(e2|n2d?|t2[ad])-/

interface Zone {
  readonly name: string
  readonly status: 'UP' | 'DOWN'
  /** A URL. */
  readonly region: string
}
interface MachineType {
  readonly name: string
  readonly guestCpus: number
  readonly memoryMb: number
  readonly isSharedCpu?: boolean
  readonly architecture?: string
  readonly deprecated?: { readonly state?: 'ACTIVE' | 'DEPRECATED' | 'OBSOLETE' | 'DELETED' }
}
interface Usage {
  readonly metric: string
  readonly limit: number
  readonly usage: number
}
type Settings = CallContext<'region' | 'size' | 'image' | 'disk' | 'network'>['settings']

/** @param project the project's resource path */
export async function offerOf(api: ProviderApi, project: string, settings: Settings, request: Request): Promise<Offer> {
  const { region: zone, size } = settings
  const zones = (await list<Zone>(api, `${project}/zones`)).filter(({ status }) => status === 'UP')
  const selectedZone = zones.find(({ name }) => name === zone)
  if (selectedZone === undefined)
    throw unknownChoice(
      'region',
      zone,
      `at ${TITLE}, which needs a zone that is up`,
      zones.map(({ name }) => name),
    )
  const image = await readImage(api, settings)
  await checkNetwork(api, project, settings.network)
  const usagesOf = async (path: string) => (await unlessForbidden(api.json<{ quotas?: Usage[] }>('GET', path)))?.quotas
  const regional = (await usagesOf(`${project}/regions/${selectedZone.region.replace(/.*\//, '')}`)) ?? []
  const global = (await usagesOf(project))?.filter(({ metric }) => metric === 'CPUS_ALL_REGIONS') ?? []
  const asSize = (type: MachineType): Size => sizeOf(type, [...regional, ...global], request.names.length)
  const typeIn = (place: string) =>
    unlessMissing(api.json<MachineType>('GET', `${project}/zones/${place}/machineTypes/${encodeURIComponent(size)}`))
  // The other zones of this region in which the machine type can be ordered.
  const regionsWith = async (): Promise<string[]> => {
    const found: string[] = []
    for (const { name } of zones.filter(other => other !== selectedZone && other.region === selectedZone.region)) {
      const type = await typeIn(name)
      if (type !== undefined && asSize(type).obstacle === undefined) found.push(name)
    }
    return found
  }
  // The wanted type is fetched separately, because custom machine types are not listed.
  const others = (await list<MachineType>(api, `${project}/zones/${zone}/machineTypes`)).filter(
    one => one.name !== size,
  )
  const sizes = [(await typeIn(zone)) ?? [], others].flat().map(asSize)
  const chosen = await chooseSize({ title: TITLE, region: zone, sizes, wanted: [size], image, regionsWith }, request)
  return { ...chosen, image: settings.image }
}

/** @param image `FAMILY` or `PROJECT/FAMILY` */
export function imagePath(image: string): string {
  const [family = '', project = 'debian-cloud'] = image.split('/').reverse()
  return `projects/${project}/global/images/family/${family}`
}

/**
 * Checks that the image family exists and fits the disk. Returns its architecture, if known, and as `twin` the Debian
 * family for the other architecture.
 */
async function readImage(api: ProviderApi, { image: name, disk }: Settings): Promise<Catalog['image']> {
  const image = await unlessMissing(
    api.json<{ architecture?: string; diskSizeGb: string }>('GET', `/${imagePath(name)}`),
  )
  if (image === undefined)
    throw badOption(`unknown image "${name}": use a family of Debian such as debian-13, or PROJECT/FAMILY`)
  wholeNumber('disk', disk, Math.max(10, Number(image.diskSizeGb)))
  if (image.architecture !== 'ARM64' && image.architecture !== 'X86_64') return undefined
  const isArm = image.architecture === 'ARM64'
  const debian = /^debian-\d+/.exec(name.includes('/') ? '' : name)?.[0]
  return { name, architecture: isArm ? 'arm64' : 'amd64', twin: debian && (isArm ? debian : `${debian}-arm64`) }
}

/** Requires a network in auto mode, because in custom mode an instance would have to name a subnet. */
async function checkNetwork(api: ProviderApi, project: string, wanted: string): Promise<void> {
  const all = await list<{ name: string; autoCreateSubnetworks?: boolean }>(api, `${project}/global/networks`)
  const usable = all.flatMap(({ name, autoCreateSubnetworks }) => (autoCreateSubnetworks === false ? [] : name))
  if (usable.includes(wanted)) return
  const remedy =
    usable.length === 0
      ? 'create one with "gcloud compute networks create shoal", and add --driver-opt network=shoal'
      : `add --driver-opt network=${usable.slice(0, 3).join(' or ')}`
  throw badOption(`the project has no network "${wanted}" in auto mode: ${remedy}`)
}

function sizeOf(type: MachineType, usages: readonly Usage[], count: number): Size {
  const { name, guestCpus, deprecated } = type
  const series = name.replace(/-.*/, '').toUpperCase()
  // Count a shared-core type as one CPU: it may use less quota than its vCPUs, and overestimating would refuse a valid
  // order.
  const cpus = type.isSharedCpu === true ? 1 : guestCpus
  const pool = /^(E2|N1|F1|G1|CUSTOM)$/.test(series) ? 'CPUS' : `${series}_CPUS`
  const needs = new Map([
    [pool, cpus],
    ['CPUS_ALL_REGIONS', cpus],
    ['INSTANCES', 1],
    ['IN_USE_ADDRESSES', 1],
  ])
  const quotas = usages.flatMap(({ metric, limit, usage }): Quota[] => {
    const each = needs.get(metric)
    return each === undefined || limit < 0 ? [] : [{ name: metric, limit, used: usage, each }]
  })
  const isRetired = deprecated?.state === 'OBSOLETE' || deprecated?.state === 'DELETED'
  return {
    name,
    architecture: type.architecture === 'ARM64' || /^[A-Z]\dA$/.test(series) ? 'arm64' : 'amd64',
    cpus: guestCpus,
    memoryMib: type.memoryMb,
    obstacle: isRetired ? { text: 'it is retired' } : quotaObstacle(quotas, count),
    warning: deprecated?.state === 'DEPRECATED' ? 'it is deprecated' : undefined,
    isSpecial: !SUGGESTED.test(name),
  }
}
