import { badOption } from '../driver-options.ts'
import type { Architecture } from '../driver.ts'
import type { ResourceManager } from './resource-manager.ts'

export const DEFAULT_IMAGE = 'Debian:debian-13:13-gen2:latest'

export interface Image {
  readonly name: string
  readonly architecture: Architecture
  /** Debian's image for the other architecture. */
  readonly twin: string | undefined
  /** The Hyper-V generation: `V1` or `V2`. */
  readonly generation: string
  readonly hasNvme: boolean
  readonly warnings: readonly string[]
}

interface Version {
  readonly properties: {
    readonly architecture?: 'x64' | 'Arm64'
    readonly hyperVGeneration?: string
    readonly plan?: object
    readonly features?: readonly { readonly name: string; readonly value: string }[]
    readonly imageDeprecationStatus?: { readonly imageState: string; readonly scheduledDeprecationTime?: string }
  }
}

export function imageReferenceOf(urn: string): Record<'publisher' | 'offer' | 'sku' | 'version', string> {
  if (!/^\w[\w.-]*(:\w[\w.-]*){3}$/.test(urn)) throw unusable(`unknown image "${urn}" at Azure`)
  const [publisher = '', offer = '', sku = '', version = ''] = urn.split(':')
  return { publisher, offer, sku, version }
}

/**
 * Looks up an image by its URN, and checks that it is usable.
 * @param location the region's resource path under Microsoft.Compute
 */
export async function readImage(arm: ResourceManager, location: string, urn: string): Promise<Image> {
  const { publisher, offer, sku, version } = imageReferenceOf(urn)
  const path = `${location}/publishers/${publisher}/artifacttypes/vmimage/offers/${offer}/skus/${sku}/versions`
  const [newest] = ((await arm.get<{ name: string }[]>(path)) ?? [])
    .flatMap(({ name }) => (version === 'latest' || version === name ? name : []))
    .sort((one, other) => other.localeCompare(one, 'en', { numeric: true }))
  const found = newest === undefined ? undefined : await arm.get<Version>(`${path}/${encodeURIComponent(newest)}`)
  if (found === undefined) throw unusable(`unknown image "${urn}" at Azure`)
  const { architecture, hyperVGeneration: generation = 'V1', plan, imageDeprecationStatus: status } = found.properties
  if (plan) throw unusable(`the image ${urn} needs a Marketplace plan, which the driver does not accept for you`)
  if (status?.imageState === 'Deprecated') throw unusable(`the image ${urn} is deprecated`)
  const end = status?.imageState === 'ScheduledForDeprecation' ? status.scheduledDeprecationTime : undefined
  const isArm = architecture === 'Arm64'
  const twin = `Debian:${offer}:${parseInt(sku, 10)}-${isArm ? 'gen2' : 'arm64'}:latest`
  return {
    name: urn,
    architecture: isArm ? 'arm64' : 'amd64',
    twin: publisher === 'Debian' ? twin : undefined,
    generation,
    hasNvme:
      found.properties.features?.some(({ name, value }) => name === 'DiskControllerTypes' && /nvme/i.test(value)) ===
      true,
    warnings: end === undefined ? [] : [`${urn}: it cannot be ordered after ${end.slice(0, 10)}`],
  }
}

function unusable(cause: string): Error {
  return badOption(`${cause}: use a URN such as ${DEFAULT_IMAGE}`)
}
