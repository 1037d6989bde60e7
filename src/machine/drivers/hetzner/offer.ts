import type { ProviderApi } from '../cloud/provider-api.ts'
import type { CallContext, Offer, Request } from '../cloud/provider.ts'
import { chooseSize, type Obstacle, type Size } from '../cloud/sizes.ts'
import { unknownChoice } from '../driver-options.ts'
import { list, TITLE } from './hetzner-api.ts'

/** Default sizes in order of preference. The cheap cx line runs on older hardware, and is often sold out. */
const DEFAULT_SIZES = ['cx23', 'cpx22', 'cpx21']

interface Location {
  readonly name: string
  readonly network_zone: string
}
interface ServerType {
  readonly name: string
  readonly architecture: 'x86' | 'arm'
  readonly cores: number
  /** `memory` and `disk` are in GB. */
  readonly memory: number
  readonly disk: number
  readonly prices: readonly { readonly location: string; readonly price_hourly: { readonly gross: string } }[]
  readonly locations: readonly {
    readonly name: string
    readonly available: boolean
    readonly deprecation: { readonly unavailable_after: string } | null
  }[]
}
interface Image {
  readonly id: number
  /** Null for snapshots and backups. */
  readonly name: string | null
  readonly os_flavor: string
  readonly architecture: ServerType['architecture']
  readonly disk_size: number
}

/** The locations that share a private network with the region, the region first. */
export async function locationsInZoneOf(api: ProviderApi, region: string): Promise<readonly [Location, ...Location[]]> {
  const all = await list<Location>(api, 'locations')
  const selected = all.find(({ name }) => name === region)
  if (selected === undefined) throw unknownChoice('region', region, `at ${TITLE}`, namesOf(all))
  return [selected, ...all.filter(other => other !== selected && other.network_zone === selected.network_zone)]
}

/** Checks the region, size and image. Quotas are not checked, because Hetzner's API does not report them. */
export async function offerOf(
  api: ProviderApi,
  { settings, clock }: CallContext<'region' | 'size' | 'image'>,
  request: Request,
): Promise<Offer> {
  const { region, size, image } = settings
  const [, ...neighbours] = await locationsInZoneOf(api, region)
  const types = await list<ServerType>(api, 'server_types')
  const images = await list<Image>(api, 'images', { status: 'available' })
  const imageVariants = images.filter(({ id, name }) => name === image || String(id) === image)
  const [first] = imageVariants
  if (first === undefined) throw unknownChoice('image', image, `at ${TITLE}`, namesOf(images))
  const { currency } = (await api.json<{ pricing: { currency: string } }>('GET', '/pricing')).pricing
  const sizeIn = (place: string) => (type: ServerType) => sizeOf(type, place, imageVariants, currency, clock.nowMs())
  const catalog = {
    title: TITLE,
    region,
    sizes: types.map(sizeIn(region)),
    wanted: size === '' ? DEFAULT_SIZES : [size],
    image: imageVariants.length > 1 ? undefined : { name: image, architecture: architectureOf(first) },
    regionsWith: async ({ name }: Size) =>
      namesOf(neighbours).filter(place => types.map(sizeIn(place)).some(one => one.name === name && !one.obstacle)),
  }
  return { ...(await chooseSize(catalog, request)), image: first.name ?? `${image} (${first.os_flavor})` }
}

function sizeOf(
  type: ServerType,
  region: string,
  imageVariants: readonly Image[],
  currency: string,
  nowMs: number,
): Size {
  const price = type.prices.find(({ location }) => location === region)
  const place = type.locations.find(({ name }) => name === region)
  const unavailableAfter = place?.deprecation?.unavailable_after
  const diskNeeded = imageVariants.find(({ architecture }) => architecture === type.architecture)?.disk_size ?? 0
  const obstacle = (): Obstacle | undefined => {
    if (place === undefined) return { text: 'it is not offered there' }
    if (unavailableAfter !== undefined && Date.parse(unavailableAfter) <= nowMs)
      return { text: `it was retired on ${unavailableAfter.slice(0, 10)}` }
    if (!place.available) return { text: 'it is sold out there' }
    return type.disk < diskNeeded ? { text: `the image needs a disk of ${diskNeeded} GB` } : undefined
  }
  return {
    name: type.name,
    architecture: architectureOf(type),
    cpus: type.cores,
    memoryMib: type.memory * 1024,
    hourly: price && { amount: Number(price.price_hourly.gross), currency },
    obstacle: obstacle(),
    warning: unavailableAfter && `it cannot be ordered after ${unavailableAfter.slice(0, 10)}`,
  }
}

function architectureOf({ architecture }: ServerType | Image): Size['architecture'] {
  return architecture === 'arm' ? 'arm64' : 'amd64'
}

function namesOf(resources: readonly { readonly name: string | null }[]): string[] {
  return [...new Set(resources.flatMap(({ name }) => name ?? []))]
}
