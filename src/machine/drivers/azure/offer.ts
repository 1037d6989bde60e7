import { ShoalError } from '../../../base/errors.ts'
import type { CallContext, Offer, Request } from '../cloud/provider.ts'
import { chooseSize, quotaObstacle, type Obstacle, type Quota, type Size } from '../cloud/sizes.ts'
import { badOption, unknownChoice, wholeNumber } from '../driver-options.ts'
import { readImage, type Image } from './image.ts'
import type { ResourceManager } from './resource-manager.ts'

/**
 * The sizes to try without `--size`: two vCPUs each, cheapest first. There are several because the series that a
 * subscription may use depend on its age, offer type and region.
 */
const DEFAULT_SIZES = ['B2als_v2', 'B2ls_v2', 'D2als_v6', 'D2als_v7', 'D2as_v5', 'D2s_v5'].map(
  name => `Standard_${name}`,
)
/** Few other regions are searched for alternatives, because each region's size list is several megabytes. */
const REGIONS_ASKED_MAX = 4

interface Location {
  readonly name: string
  readonly metadata?: {
    readonly regionType: string
    readonly regionCategory?: string
    readonly geographyGroup?: string
  }
}
interface Sku {
  readonly resourceType: string
  readonly name: string
  readonly family?: string
  readonly capabilities?: readonly { readonly name: string; readonly value: string }[]
  readonly restrictions?: readonly { readonly type: 'Location' | 'Zone'; readonly reasonCode: string }[]
}
interface Usage {
  readonly name: { readonly value: string; readonly localizedValue: string }
  readonly currentValue: number
  readonly limit: number
}
/** What an order needs. `addressesHeld` counts public IPs left by an interrupted run, which need no new quota. */
interface Demand {
  readonly machines: number
  readonly addressesHeld: number
  readonly image: Image
}

/** @param subscription the subscription's resource path */
export async function offerOf(
  arm: ResourceManager,
  subscription: string,
  { region, size, image: urn, disk }: CallContext<'region' | 'size' | 'image' | 'disk'>['settings'],
  request: Request & { readonly addressesHeld: number },
): Promise<Offer> {
  wholeNumber('disk', disk, 30)
  if (!/^ssh-(rsa|ed25519) /.test(request.publicKey))
    throw badOption('Azure takes only RSA and Ed25519 keys: use such a key')
  const neighbours = await neighboursOf(arm, subscription, region)
  await checkRegistration(arm, subscription)
  const image = await readImage(arm, `${subscription}/providers/Microsoft.Compute/locations/${region}`, urn)
  const demand = { machines: request.names.length, addressesHeld: request.addressesHeld, image }
  const sizesByRegion = new Map<string, Size[]>()
  const regionsWith = async ({ name }: Size): Promise<string[]> => {
    for (const otherRegion of neighbours.slice(0, REGIONS_ASKED_MAX)) {
      const regionSizes =
        sizesByRegion.get(otherRegion) ??
        (await sizesIn(arm, subscription, otherRegion, { ...demand, addressesHeld: 0 }))
      sizesByRegion.set(otherRegion, regionSizes)
      if (regionSizes.some(one => one.name === name && one.obstacle === undefined)) return [otherRegion]
    }
    return []
  }
  const sizes = await sizesIn(arm, subscription, region, demand)
  const wanted = size === '' ? DEFAULT_SIZES : [size]
  const catalog = { title: 'Azure', region, sizes, wanted, image, regionsWith, hasRegionalNetworks: true }
  const chosen = await chooseSize(catalog, request)
  return { ...chosen, image: urn, warnings: [...chosen.warnings, ...image.warnings] }
}

/** The other recommended regions in the same geography group. Throws for an unknown region. */
async function neighboursOf(arm: ResourceManager, subscription: string, region: string): Promise<string[]> {
  const listed = await arm.list<Location>(`${subscription}/locations`)
  const all = listed.filter(({ metadata }) => metadata?.regionType !== 'Logical')
  const current = all.find(({ name }) => name === region)
  if (current === undefined)
    throw unknownChoice(
      'region',
      region,
      'at Azure',
      all.map(({ name }) => name),
    )
  const isNear = ({ metadata }: Location): boolean =>
    metadata?.regionCategory === 'Recommended' && metadata.geographyGroup === current.metadata?.geographyGroup
  return all.flatMap(other => (other !== current && isNear(other) ? other.name : []))
}

/**
 * Checks that the Compute and Network providers are registered. A new subscription lacks them and reports no quotas.
 */
async function checkRegistration(arm: ResourceManager, subscription: string): Promise<void> {
  const commands: string[] = []
  for (const name of ['Microsoft.Compute', 'Microsoft.Network']) {
    const state = (await arm.get<{ registrationState: string }>(`${subscription}/providers/${name}`))?.registrationState
    if (state?.startsWith('Register') === false) commands.push(`"az provider register --wait --namespace ${name}"`)
  }
  const message = `the Azure subscription lacks a resource provider: run ${commands.join(' and ')}`
  if (commands.length > 0) throw new ShoalError('failed-precondition', 'provider-refused', message)
}

async function sizesIn(arm: ResourceManager, subscription: string, region: string, demand: Demand): Promise<Size[]> {
  const providers = `${subscription}/providers`
  const skus = await arm.list<Sku>(`${providers}/Microsoft.Compute/skus`, { $filter: `location eq '${region}'` })
  const usages = [
    ...(await arm.list<Usage>(`${providers}/Microsoft.Compute/locations/${region}/usages`)),
    ...(await arm.list<Usage>(`${providers}/Microsoft.Network/locations/${region}/usages`)),
  ]
  const byName = new Map(usages.map(usage => [keyOf(usage.name.value), usage]))
  return skus.filter(({ resourceType }) => resourceType === 'virtualMachines').map(sku => sizeOf(sku, byName, demand))
}

function sizeOf(sku: Sku, usages: ReadonlyMap<string, Usage>, { machines, addressesHeld, image }: Demand): Size {
  const capability = (wanted: string) => sku.capabilities?.find(({ name }) => name === wanted)?.value
  const cpus = Number(capability('vCPUs'))
  const quota = (name: string, each: number, held = 0): Quota[] => {
    const usage = usages.get(keyOf(name))
    return usage ? [{ name: usage.name.localizedValue, limit: usage.limit, used: usage.currentValue - held, each }] : []
  }
  const family = quota(sku.family ?? '', cpus)
  const general = [quota('cores', cpus), quota('virtualMachines', 1), quota('PublicIPAddresses', 1, addressesHeld)]
  // The year 9999 means that no retirement is planned.
  const retirementDate = capability('RetirementDateUtc')?.replace(/^(\d\d)\/(\d\d)\/(\d{4})$/, '$3-$1-$2')
  const warning =
    retirementDate === undefined || retirementDate.startsWith('9999')
      ? undefined
      : `its series retires on ${retirementDate}`
  const obstacle = (): Obstacle | undefined => {
    // Zone restrictions do not matter, because the machines are created without an availability zone.
    const restriction = sku.restrictions?.find(({ type }) => type === 'Location')
    if (restriction !== undefined) return { text: `this subscription may not use it there (${restriction.reasonCode})` }
    if (capability('HyperVGenerations')?.includes(image.generation) === false)
      return { text: `it does not boot images of the generation ${image.generation}` }
    if (!image.hasNvme && capability('DiskControllerTypes') === 'NVMe') return { text: 'it needs an image for NVMe' }
    if (warning !== undefined && quotaObstacle(family, machines) !== undefined)
      return { text: `${warning}, and gets no more quota` }
    return quotaObstacle([...family, ...general.flat()], machines)
  }
  return {
    name: sku.name,
    architecture: capability('CpuArchitectureType') === 'Arm64' ? 'arm64' : 'amd64',
    cpus,
    memoryMib: Number(capability('MemoryGB')) * 1024,
    obstacle: obstacle(),
    warning,
    // Special sizes are never suggested as alternatives.
    isSpecial: !/^Standard_[BDEF]\d/.test(sku.name),
  }
}

/** Normalizes a VM family name, which the SKU and usage lists spell with different case and spaces. */
function keyOf(name: string): string {
  return name.replaceAll(' ', '').toLowerCase()
}
