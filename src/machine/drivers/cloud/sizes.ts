import { ShoalError } from '../../../base/errors.ts'
import { badOption, unknownChoice } from '../driver-options.ts'
import type { Architecture } from '../driver.ts'
import type { Offer, Request } from './provider.ts'

const ALTERNATIVES_MAX = 3
/** Smaller sizes are not suggested. */
const MEMORY_MIB_MIN = 1024

/** Why a size cannot be ordered. */
export interface Obstacle {
  /** Such as `it is sold out there`. */
  readonly text: string
  /** Set if the obstacle is a quota that the provider may raise: how many machines still fit. */
  readonly room?: number
}

/** A machine size (instance type), with its price and availability for one account, region and order. */
export interface Size {
  readonly name: string
  readonly architecture: Architecture
  readonly cpus: number
  readonly memoryMib: number
  readonly hourly?: { readonly amount: number; readonly currency: string }
  readonly obstacle?: Obstacle | undefined
  /** A deprecation notice for a size that can still be ordered. */
  readonly warning?: string | undefined
  /** Never suggested: it has a GPU, or needs settings that the driver does not make. */
  readonly isSpecial?: boolean
}

export interface Catalog {
  readonly title: string
  readonly region: string
  readonly sizes: readonly Size[]
  /** The size that the user named, or the driver's defaults, best first. */
  readonly wanted: readonly string[]
  /** An image that is built for one architecture; `twin` is the same system for the other. */
  readonly image?: { readonly name: string; readonly architecture: Architecture; readonly twin?: string | undefined }
  /** A machine in another region would not reach the others at their private addresses. */
  readonly hasRegionalNetworks?: boolean
  /** Other regions where the order would be accepted. Called only for a refusal. */
  regionsWith(size: Size): Promise<readonly string[]>
}

export interface Quota {
  readonly name: string
  readonly limit: number
  readonly used: number
  /** How much of the quota one machine uses. */
  readonly each: number
}

/** The tightest of the quotas that `count` machines would exceed. */
export function quotaObstacle(quotas: readonly Quota[], count: number): Obstacle | undefined {
  const roomIn = ({ limit, used, each }: Quota): number => Math.max(0, Math.floor((limit - used) / each))
  const [quota] = quotas.filter(one => roomIn(one) < count).sort((one, other) => roomIn(one) - roomIn(other))
  if (quota === undefined) return undefined
  const { name, limit, used, each } = quota
  return {
    text: `the quota "${name}" is ${limit}, with ${used} in use and ${each * count} needed`,
    room: roomIn(quota),
  }
}

/**
 * Chooses the first wanted size that can be ordered, and returns its offer without the image.
 * @throws ShoalError `driver-option`, `provider-capacity`, `provider-quota`, each with choices that can be ordered
 */
export async function chooseSize(catalog: Catalog, request: Request): Promise<Omit<Offer, 'image'>> {
  const { region, sizes, wanted, image } = catalog
  const listed = wanted.flatMap(name => sizes.find(size => size.name === name) ?? [])
  const size =
    listed.find(({ obstacle }) => obstacle === undefined) ??
    listed.find(({ obstacle }) => (obstacle?.room ?? 0) > 0) ??
    listed[0]
  if (size === undefined) throw unknownChoice('size', wanted[0] ?? '', `in ${region}`, suggestions(catalog))
  if (image !== undefined && image.architecture !== size.architecture) {
    const choices = [
      flagOf('image', image.twin === undefined ? [] : [image.twin]),
      flagOf('size', similarSizes(size, catalog)),
    ]
    const mismatch = `the image ${image.name} is for ${image.architecture}, and ${size.name} has ${size.architecture}`
    throw badOption(`${mismatch}: use ${choices.flat().join(', or ') || 'another --image'}`)
  }
  const alternatives = async (): Promise<string> => {
    const choices = [
      flagOf('size', similarSizes(size, catalog)),
      flagOf('region', await catalog.regionsWith(size)),
    ].flat()
    for (const other of listed.filter(each => each !== size)) {
      const [place] = choices.length > 0 ? [] : await catalog.regionsWith(other)
      if (place !== undefined) choices.push(`--size ${other.name} --region ${place}`)
    }
    const movesWholeCluster = catalog.hasRegionalNetworks === true && choices.at(-1)?.includes('--region') === true
    return `${choices.join(', or ')}${movesWholeCluster ? ' for the whole cluster' : ''}`
  }
  const { name, architecture, hourly, obstacle, warning } = size
  if (obstacle !== undefined && !request.ignoresAvailability)
    throw refusalOf(catalog, `${request.names.length} × ${name}`, obstacle, await alternatives())
  return {
    size: name,
    architecture,
    price: hourly && `${+hourly.amount.toFixed(4)} ${hourly.currency}/h`,
    warnings: [obstacle?.text, warning].flatMap(text => (text === undefined ? [] : `${name}: ${text}`)),
    alternatives,
  }
}

function refusalOf({ title, region }: Catalog, what: string, { text, room }: Obstacle, choices: string): ShoalError {
  const cause = `${title} cannot create ${what} in ${region}: ${text}`
  const override = 'To order it anyway, add --driver-opt availability=ignore'
  if (room === undefined) {
    const message = `${cause}. Use ${choices || 'another --region'}. ${override}`
    return new ShoalError('resource-exhausted', 'provider-capacity', message)
  }
  const remedies = [
    ...(choices === '' ? [] : [`use ${choices}`]),
    ...(room === 0 ? [] : [`order at most ${room}`]),
    `remove machines, or ask ${title} for a higher limit`,
  ]
  return new ShoalError('resource-exhausted', 'provider-quota', `${cause}. You can ${remedies.join('; ')}. ${override}`)
}

function flagOf(flag: string, values: readonly string[]): string[] {
  return values.length === 0 ? [] : [`--${flag} ${values.slice(0, ALTERNATIVES_MAX).join(' or ')}`]
}

/**
 * The sizes to suggest: those that can be ordered, match the image, and are not deprecated, special or too small.
 * Cheapest first, or smallest first without prices.
 */
function usable({ sizes, image }: Catalog): Size[] {
  return sizes
    .filter(({ obstacle, warning, isSpecial }) => obstacle === undefined && warning === undefined && isSpecial !== true)
    .filter(size => size.memoryMib >= MEMORY_MIB_MIN && size.architecture === (image ?? size).architecture)
    .sort(
      (one, other) =>
        (one.hourly?.amount ?? 0) - (other.hourly?.amount ?? 0) ||
        one.memoryMib - other.memoryMib ||
        one.cpus - other.cpus,
    )
}

function suggestions(catalog: Catalog): string[] {
  return usable(catalog)
    .slice(0, 4 * ALTERNATIVES_MAX)
    .map(({ name }) => name)
}

/**
 * Alternative sizes with at least as much memory as `size`; if there are none, the others, most expensive first
 * (without prices, largest first).
 */
function similarSizes(size: Size, catalog: Catalog): string[] {
  const { architecture } = catalog.image ?? size
  const others = usable(catalog).filter(other => other !== size && other.architecture === architecture)
  const larger = others.filter(({ memoryMib }) => memoryMib >= size.memoryMib)
  return (larger.length > 0 ? larger : others.reverse()).map(({ name }) => name)
}
