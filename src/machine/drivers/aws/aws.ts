import { CloudDriver } from '../cloud/cloud-driver.ts'
import { readVariable } from '../cloud/environment.ts'
import { unlessExists, unlessMissing } from '../cloud/provider-errors.ts'
import { CLUSTER_PORTS, PUBLIC_TCP_PORTS, requestIdOf, TAG } from '../cloud/provider.ts'
import type { Call, CloudMachine, CloudResource, PowerAction, Provider } from '../cloud/provider.ts'
import { badOption, wholeNumber } from '../driver-options.ts'
import type { DriverParts, MachineDriver, Quote } from '../driver.ts'
import { waitFor } from '../wait-for.ts'
import { Ec2Api, filters, type Parameters } from './ec2-api.ts'
import { select, textAt, type XmlElement } from './xml.ts'

const DEFAULTS = { region: 'us-east-1', size: 't3.small', image: 'debian-13', disk: '30', subnet: '', user: 'admin' }
/** The account that publishes Debian's official images. */
const DEBIAN_OWNER = '136693071363'
/** Without `terminated`: such instances stay listed for an hour. */
const STATES: Readonly<Record<string, CloudMachine['state']>> = {
  pending: 'starting',
  running: 'running',
  'shutting-down': 'stopping',
  stopping: 'stopping',
  stopped: 'stopped',
}
type AwsCall = Call<keyof typeof DEFAULTS>

export function openAws(parts: DriverParts): MachineDriver {
  const region = readVariable(parts.environment, 'AWS_REGION', 'AWS_DEFAULT_REGION') ?? DEFAULTS.region
  return new CloudDriver({ name: 'aws', defaults: { ...DEFAULTS, region }, connect: call => new Aws(call) }, parts)
}

class Aws implements Provider {
  readonly #call: AwsCall
  readonly #ec2: Ec2Api

  constructor(call: AwsCall) {
    this.#call = call
    this.#ec2 = new Ec2Api(call)
  }

  async quote(): Promise<Quote> {
    const { region, size, disk } = this.#call.settings
    wholeNumber('disk', disk, 8)
    const image = await this.#image()
    await this.#vpc()
    return { description: `${size} with ${textAt(image, 'name')} in ${region}` }
  }

  async find(name: string): Promise<CloudMachine | undefined> {
    const [instance] = await this.#instances({ [`tag:${TAG}`]: name })
    if (instance === undefined) return undefined
    return {
      name,
      id: textAt(instance, 'instanceId') ?? '',
      state: STATES[textAt(instance, 'instanceState/name') ?? ''] ?? 'stopping',
      address: textAt(instance, 'ipAddress'),
      privateAddress: textAt(instance, 'privateIpAddress'),
      sshUser: this.#call.settings.user,
    }
  }

  async launch(name: string, publicKey: string): Promise<void> {
    const { size, disk, subnet } = this.#call.settings
    const image = await this.#image()
    const SecurityGroupId = [await this.#securityGroup(name)]
    // The key goes by cloud-init: EC2's key pairs would be one more resource, and take only RSA and Ed25519.
    const userData = `#cloud-config\n${JSON.stringify({ hostname: name, ssh_authorized_keys: [publicKey] })}\n`
    const Ebs = { VolumeSize: disk, VolumeType: 'gp3', DeleteOnTermination: true }
    await this.#ec2.call('RunInstances', {
      ClientToken: requestIdOf(name, this.#call.clock),
      ImageId: textAt(image, 'imageId'),
      InstanceType: size,
      MinCount: 1,
      MaxCount: 1,
      UserData: Buffer.from(userData).toString('base64'),
      BlockDeviceMapping: [{ DeviceName: textAt(image, 'rootDeviceName'), Ebs }],
      // One hop: containers do not reach the metadata service.
      MetadataOptions: { HttpTokens: 'required', HttpPutResponseHopLimit: 1 },
      TagSpecification: ['instance', 'volume'].map(type => tagsOf(type, { [TAG]: name, Name: name })),
      ...(subnet === ''
        ? { SecurityGroupId }
        : {
            NetworkInterface: [{ DeviceIndex: 0, SubnetId: subnet, AssociatePublicIpAddress: true, SecurityGroupId }],
          }),
    })
  }

  async power({ id }: CloudMachine, action: PowerAction): Promise<void> {
    const force = action === 'kill' ? { Force: true, SkipOsShutdown: true } : {}
    await this.#ec2.call(action === 'start' ? 'StartInstances' : 'StopInstances', { InstanceId: [id], ...force })
  }

  async remove(name: string): Promise<void> {
    const own = { [`tag:${TAG}`]: name }
    const InstanceId = (await this.#instances(own)).map(instance => textAt(instance, 'instanceId'))
    if (InstanceId.length > 0) await this.#ec2.call('TerminateInstances', { InstanceId })
    await waitFor(`${name} to be terminated`, this.#call, async () => (await this.find(name)) === undefined)
    for (const volume of await this.#volumes({ ...own, status: 'available' }))
      await unlessMissing(this.#ec2.call('DeleteVolume', { VolumeId: textAt(volume, 'volumeId') }))
    const usedVpcs = (await this.#instances({ 'tag-key': TAG })).map(instance => textAt(instance, 'vpcId'))
    for (const group of await this.#groups({ 'tag-key': TAG }))
      if (!usedVpcs.includes(textAt(group, 'vpcId')))
        await unlessMissing(this.#ec2.call('DeleteSecurityGroup', { GroupId: textAt(group, 'groupId') }))
  }

  async listTagged(): Promise<readonly CloudResource[]> {
    const tagged = { 'tag-key': TAG }
    const as = (kind: string, idField: string) => (element: XmlElement) => {
      const tag = select(element, 'tagSet/item').find(item => textAt(item, 'key') === TAG)
      const machine = textAt(tag, 'value') ?? ''
      return { kind, id: textAt(element, idField) ?? '', machine, isShared: kind === 'firewall' }
    }
    return [
      ...(await this.#instances(tagged)).map(as('server', 'instanceId')),
      ...(await this.#volumes({ ...tagged, status: ['creating', 'available', 'in-use'] })).map(as('disk', 'volumeId')),
      ...(await this.#groups(tagged)).map(as('firewall', 'groupId')),
    ]
  }

  /** An AMI by its id, or Debian's newest for the architecture of the instance type. */
  async #image(): Promise<XmlElement> {
    const { region, size, image } = this.#call.settings
    const type = await unlessMissing(this.#ec2.call('DescribeInstanceTypes', { InstanceType: [size] }))
    const architectures = type && select(type, 'instanceTypeSet/item/processorInfo/supportedArchitectures/item')
    if (architectures === undefined || architectures.length === 0)
      throw badOption(`unknown size "${size}" in ${region}: use an instance type such as ${DEFAULTS.size}`)
    const architecture = architectures.some(({ text }) => text === 'arm64') ? 'arm64' : 'amd64'
    const query = image.startsWith('ami-')
      ? { ImageId: [image] }
      : { Owner: [DEBIAN_OWNER], ...filters({ name: `${image}-${architecture}-2*`, state: 'available' }) }
    const images = (await unlessMissing(this.#ec2.list('DescribeImages', 'imagesSet/item', query))) ?? []
    const dateOf = (element: XmlElement): string => textAt(element, 'creationDate') ?? ''
    const [newest] = images.sort((one, other) => dateOf(other).localeCompare(dateOf(one)))
    if (newest !== undefined) return newest
    throw badOption(`unknown image "${image}" in ${region}: use debian-12, debian-13, or the id of an AMI`)
  }

  async #vpc(): Promise<string> {
    const { region, subnet } = this.#call.settings
    const [found] =
      subnet === ''
        ? await this.#ec2.list('DescribeVpcs', 'vpcSet/item', filters({ 'is-default': 'true' }))
        : await this.#ec2.list('DescribeSubnets', 'subnetSet/item', filters({ 'subnet-id': subnet }))
    const id = textAt(found, 'vpcId')
    if (id !== undefined) return id
    const missing = subnet === '' ? 'default VPC' : `subnet "${subnet}"`
    throw badOption(`${region} has no ${missing}: name a public subnet with --driver-opt subnet=ID`)
  }

  async #securityGroup(name: string): Promise<string | undefined> {
    const VpcId = await this.#vpc()
    const find = async () => (await this.#groups({ 'group-name': TAG, 'vpc-id': VpcId }))[0]
    if ((await find()) === undefined) {
      const TagSpecification = [tagsOf('security-group', { [TAG]: name })]
      const group = { GroupName: TAG, GroupDescription: 'Machines of Shoal', VpcId, TagSpecification }
      await unlessExists(this.#ec2.call('CreateSecurityGroup', group))
    }
    const group = await waitFor(`the security group ${TAG}`, this.#call, find)
    const GroupId = textAt(group, 'groupId')
    // Rules that the user has changed stay as they are.
    if (select(group, 'ipPermissions/item').length > 0) return GroupId
    const IpPermissions = [
      ...PUBLIC_TCP_PORTS.map(port => ({ ...rangeOf('tcp', port), IpRanges: [{ CidrIp: '0.0.0.0/0' }] })),
      ...CLUSTER_PORTS.map(({ protocol, ports }) => ({ ...rangeOf(protocol, ports), Groups: [{ GroupId }] })),
    ]
    await unlessExists(this.#ec2.call('AuthorizeSecurityGroupIngress', { GroupId, IpPermissions }))
    return GroupId
  }

  #instances(where: Record<string, string>): Promise<XmlElement[]> {
    const query = filters({ ...where, 'instance-state-name': Object.keys(STATES) })
    return this.#ec2.list('DescribeInstances', 'reservationSet/item/instancesSet/item', query)
  }

  #volumes(where: Record<string, string | string[]>): Promise<XmlElement[]> {
    return this.#ec2.list('DescribeVolumes', 'volumeSet/item', filters(where))
  }

  #groups(where: Record<string, string>): Promise<XmlElement[]> {
    return this.#ec2.list('DescribeSecurityGroups', 'securityGroupInfo/item', filters(where))
  }
}

function tagsOf(ResourceType: string, tags: Record<string, string>): Parameters {
  return { ResourceType, Tag: Object.entries(tags).map(([Key, Value]) => ({ Key, Value })) }
}

function rangeOf(IpProtocol: string, ports: string): Parameters {
  const [FromPort, ToPort = FromPort] = ports.split('-')
  return { IpProtocol, FromPort, ToPort }
}
