import type { ProviderApi } from '../cloud/provider-api.ts'
import { unlessForbidden, unlessMissing } from '../cloud/provider-errors.ts'
import type { CallContext, Offer, Request } from '../cloud/provider.ts'
import { chooseSize, quotaObstacle, type Obstacle, type Size } from '../cloud/sizes.ts'
import { unknownChoice } from '../driver-options.ts'
import { list, TITLE } from './digitalocean-api.ts'

interface Region {
  readonly slug: string
  readonly available: boolean
}
interface DropletSize extends Region {
  readonly regions: readonly string[]
  readonly vcpus: number
  readonly memory: number
  readonly disk: number
  readonly price_hourly: number
}
interface Image {
  readonly slug: string | null
  readonly distribution: string
  readonly status: string
  readonly regions: readonly string[]
  readonly min_disk_size: number | null
}
interface Account {
  readonly droplet_limit: number
  readonly status: 'active' | 'warning' | 'locked'
  readonly status_message: string
}

export async function offerOf(
  api: ProviderApi,
  { settings }: CallContext<'region' | 'size' | 'image'>,
  request: Request,
): Promise<Offer> {
  const { region, size } = settings
  const regions = (await list<Region>(api, '/v2/regions', 'regions')).flatMap(one => (one.available ? one.slug : []))
  if (!regions.includes(region)) throw unknownChoice('region', region, `at ${TITLE}`, regions)
  const image = await readImage(api, settings.image)
  const plans = await list<DropletSize>(api, '/v2/sizes', 'sizes')
  const overLimit = await checkAccount(api, request.names.length)
  const obstacleIn = (place: string, plan: DropletSize): Obstacle | undefined => {
    if (!plan.available || !plan.regions.includes(place)) return { text: 'it is not available there' }
    if (!image.regions.includes(place)) return { text: `the image ${settings.image} is not available there` }
    const diskNeeded = image.min_disk_size ?? 0
    return plan.disk < diskNeeded ? { text: `the image needs a disk of ${diskNeeded} GB` } : overLimit
  }
  const sizes = plans.map((plan): Size => ({
    name: plan.slug,
    architecture: 'amd64',
    cpus: plan.vcpus,
    memoryMib: plan.memory,
    hourly: { amount: plan.price_hourly, currency: 'USD' },
    obstacle: obstacleIn(region, plan),
    // GPU sizes are never suggested as alternatives.
    isSpecial: plan.slug.startsWith('gpu-'),
  }))
  const regionsWith = async ({ name }: Size) =>
    regions.filter(place => place !== region && plans.some(plan => plan.slug === name && !obstacleIn(place, plan)))
  const catalog = { title: TITLE, region, sizes, wanted: [size], regionsWith, hasRegionalNetworks: true }
  const chosen = await chooseSize(catalog, request)
  return { ...chosen, image: image.slug ?? `${settings.image} (${image.distribution})` }
}

async function readImage(api: ProviderApi, name: string): Promise<Image> {
  const found = await unlessMissing(api.json<{ image: Image }>('GET', `/v2/images/${encodeURIComponent(name)}`))
  if (found !== undefined && !['pending', 'deleted', 'retired'].includes(found.image.status)) return found.image
  const systems = await list<Image>(api, '/v2/images', 'images', { type: 'distribution' })
  const slugs = systems.flatMap(({ slug, status }) => (status === 'available' ? (slug ?? []) : []))
  throw unknownChoice('image', name, `at ${TITLE}`, slugs)
}

/** Checks the account's status and droplet limit. Skipped without the scope `account:read`, which is not required. */
async function checkAccount(api: ProviderApi, count: number): Promise<Obstacle | undefined> {
  const account = (await unlessForbidden(api.json<{ account: Account }>('GET', '/v2/account')))?.account
  if (account === undefined) return undefined
  if (account.status === 'locked')
    throw api.error({ code: 'locked account', message: account.status_message, remedy: `ask ${TITLE}'s support` })
  const { meta } = await api.json<{ meta: { total: number } }>('GET', '/v2/droplets', { query: { per_page: '1' } })
  return quotaObstacle([{ name: 'droplet limit', limit: account.droplet_limit, used: meta.total, each: 1 }], count)
}
