import { readVariable } from '../cloud/environment.ts'
import { unlessForbidden, unlessMissing } from '../cloud/provider-errors.ts'
import type { CallContext, Offer, Request } from '../cloud/provider.ts'
import { chooseSize, quotaObstacle, type Quota, type Size } from '../cloud/sizes.ts'
import { badOption, wholeNumber } from '../driver-options.ts'
import type { Architecture } from '../driver.ts'
import { connectAws } from './connect.ts'
import { filters, type Ec2Api } from './ec2-api.ts'
import { findNetwork } from './network.ts'
import { select, textAt, type XmlElement } from './xml.ts'

/** The account that publishes Debian's official images. */
const DEBIAN_OWNER = '136693071363'
/** The instance families to suggest as alternatives. A region has about a thousand types, too many to list. */
const SUGGESTED = ['t2.*', 't3.*', 't3a.*', 't4g.*', 'm6i.*', 'm6g.*']
/** The default SSH users of official images, by image name. */
const USERS = [
  [/^ubuntu/i, 'ubuntu'],
  [/^(al2023|amzn|rhel|almalinux)/i, 'ec2-user'],
  [/^rocky/i, 'rocky'],
  [/^fedora/i, 'fedora'],
] as const

/** The instance types that count for the quota of standard on-demand instances. */
const STANDARD_TYPE = /^([acdhimrtz]|i[ms])\d/
const CPU_QUOTA = { ServiceCode: 'ec2', QuotaCode: 'L-1216C47A' }
const QUOTAS_ENDPOINT_VARIABLE = 'AWS_ENDPOINT_URL_SERVICE_QUOTAS'

type AwsContext = CallContext<'region' | 'size' | 'image' | 'disk' | 'subnet' | 'user'>

export async function offerOf(ec2: Ec2Api, call: AwsContext, request: Request): Promise<Offer> {
  const { region, size, subnet } = call.settings
  const { zone } = await findNetwork(ec2, region, subnet)
  const sizes = await readSizes(ec2, call, zone, request.names.length)
  const ami = await findImage(ec2, call, sizes.find(({ name }) => name === size)?.architecture ?? 'amd64')
  const name = textAt(ami, 'name') ?? call.settings.image
  checkImage(ami, name, call.settings)
  const image = { name, architecture: textAt(ami, 'architecture') === 'arm64' ? 'arm64' : 'amd64' } as const
  const catalog = { title: 'AWS', region: zone ?? region, sizes, wanted: [size], image, regionsWith: async () => [] }
  const chosen = await chooseSize(catalog, request)
  const isDeprecated = Date.parse(textAt(ami, 'deprecationTime') ?? '') <= call.clock.nowMs()
  return {
    ...chosen,
    image: name,
    warnings: [...chosen.warnings, ...(isDeprecated ? [`${name}: it is deprecated`] : [])],
  }
}

/** An AMI by its id, or Debian's newest for the architecture. */
export async function findImage(
  ec2: Ec2Api,
  { settings }: AwsContext,
  architecture: Architecture,
): Promise<XmlElement> {
  const { region, image } = settings
  const query = image.startsWith('ami-')
    ? { ImageId: [image] }
    : { Owner: [DEBIAN_OWNER], ...filters({ name: `${image}-${architecture}-2*`, state: 'available' }) }
  const images = (await unlessMissing(ec2.list('DescribeImages', 'imagesSet/item', query))) ?? []
  const dateOf = (element: XmlElement): string => textAt(element, 'creationDate') ?? ''
  const [newest] = images.sort((one, other) => dateOf(other).localeCompare(dateOf(one)))
  if (newest !== undefined && textAt(newest, 'imageState') === 'available') return newest
  throw badOption(`unknown image "${image}" in ${region}: use debian-12, debian-13, or the id of an AMI`)
}

function checkImage(ami: XmlElement, name: string, { disk, user }: AwsContext['settings']): void {
  const isRoot = (device: XmlElement): boolean => textAt(device, 'deviceName') === textAt(ami, 'rootDeviceName')
  const root = select(ami, 'blockDeviceMapping/item').find(isRoot)
  wholeNumber('disk', disk, Math.max(8, Number(textAt(root, 'ebs/volumeSize') ?? 0)))
  const login = USERS.find(([pattern]) => pattern.test(name))?.[1]
  if (user === 'admin' && login !== undefined)
    throw badOption(`the image ${name} has no user admin: add --driver-opt user=${login}`)
}

async function readSizes(ec2: Ec2Api, call: AwsContext, zone: string | undefined, count: number): Promise<Size[]> {
  const wanted = { 'instance-type': [call.settings.size, ...SUGGESTED] }
  const types = await ec2.list('DescribeInstanceTypes', 'instanceTypeSet/item', filters(wanted))
  const inZone = (location: string) => {
    const query = { LocationType: 'availability-zone', ...filters({ location }) }
    return unlessForbidden(
      ec2.list('DescribeInstanceTypeOfferings', 'instanceTypeOfferingSet/item/instanceType', query),
    )
  }
  const offered = zone === undefined ? undefined : await inZone(zone)
  const quota = await readCpuQuota(call, ec2)
  return types.map(type => {
    const name = textAt(type, 'instanceType') ?? ''
    const cpus = Number(textAt(type, 'vCpuInfo/defaultVCpus'))
    const isArm = select(type, 'processorInfo/supportedArchitectures/item').some(({ text }) => text === 'arm64')
    const quotas = quota !== undefined && STANDARD_TYPE.test(name) ? [{ ...quota, each: cpus }] : []
    const isOffered = offered?.some(({ text }) => text === name) ?? true
    return {
      name,
      architecture: isArm ? 'arm64' : 'amd64',
      cpus,
      memoryMib: Number(textAt(type, 'memoryInfo/sizeInMiB')),
      obstacle: isOffered ? quotaObstacle(quotas, count) : { text: "it is not offered in the subnet's zone" },
    }
  })
}

/**
 * The vCPU limit and usage of standard instances, without `each` (one machine's need). Undefined if Service Quotas
 * cannot be queried.
 */
async function readCpuQuota(call: CallContext<'region'>, ec2: Ec2Api): Promise<Omit<Quota, 'each'> | undefined> {
  const limit = await readCpuLimit(call)
  if (limit === undefined) return undefined
  const running = filters({ 'instance-state-name': ['pending', 'running'] })
  const instances = await ec2.list('DescribeInstances', 'reservationSet/item/instancesSet/item', running)
  const isCounted = (instance: XmlElement): boolean =>
    STANDARD_TYPE.test(textAt(instance, 'instanceType') ?? '') && textAt(instance, 'instanceLifecycle') === undefined
  const cpusOf = (instance: XmlElement): number =>
    Number(textAt(instance, 'cpuOptions/coreCount') ?? 0) * Number(textAt(instance, 'cpuOptions/threadsPerCore') ?? 1)
  const used = instances.filter(isCounted).reduce((sum, instance) => sum + cpusOf(instance), 0)
  return { name: 'Running On-Demand Standard instances (vCPUs)', limit, used }
}

async function readCpuLimit(call: CallContext<'region'>): Promise<number | undefined> {
  const isSet = (...names: string[]): boolean => readVariable(call.environment, ...names) !== undefined
  // Credentials for another implementation of EC2 must not go to AWS.
  if (isSet('AWS_ENDPOINT_URL_EC2') && !isSet(QUOTAS_ENDPOINT_VARIABLE, 'AWS_ENDPOINT_URL')) return undefined
  const api = connectAws(call, {
    name: 'servicequotas',
    variable: QUOTAS_ENDPOINT_VARIABLE,
    headers: { 'content-type': 'application/x-amz-json-1.1', 'x-amz-target': 'ServiceQuotasV20190624.GetServiceQuota' },
    readRefusal: () => ({}),
  })
  try {
    return (await api.json<{ Quota?: { Value?: number } }>('POST', '/', { json: CPU_QUOTA, once: true })).Quota?.Value
  } catch {
    // The quota check is optional, because IAM policies for EC2 do not grant access to Service Quotas.
    call.signal.throwIfAborted()
    return undefined
  }
}
