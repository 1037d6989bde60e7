import { CloudDriver } from '../cloud/cloud-driver.ts'
import { readVariable } from '../cloud/environment.ts'
import { unlessExists, unlessMissing } from '../cloud/provider-errors.ts'
import { CLUSTER_PORTS, PUBLIC_PORTS, requestIdOf, TAG } from '../cloud/provider.ts'
import type {
  CallContext,
  CloudMachine,
  CloudResource,
  Offer,
  PowerAction,
  Provider,
  Request,
} from '../cloud/provider.ts'
import type { DriverDeps, MachineDriver } from '../driver.ts'
import { waitFor } from '../wait-for.ts'
import { Ec2Api, filters, type Parameters } from './ec2-api.ts'
import { findNetwork } from './network.ts'
import { findImage, offerOf } from './offer.ts'
import { select, textAt, type XmlElement } from './xml.ts'

const DEFAULTS = { region: 'us-east-1', size: 't3.small', image: 'debian-13', disk: '30', subnet: '', user: 'admin' }
/**
 * Maps EC2 instance states. Only these are queried, which excludes `terminated` instances: EC2 lists those for another
 * hour.
 */
const STATES: Readonly<Record<string, CloudMachine['state']>> = {
  pending: 'starting',
  running: 'running',
  'shutting-down': 'stopping',
  stopping: 'stopping',
  stopped: 'stopped',
}
type AwsContext = CallContext<keyof typeof DEFAULTS>

export function openAws(deps: DriverDeps): MachineDriver {
  const region = readVariable(deps.environment, 'AWS_REGION', 'AWS_DEFAULT_REGION') ?? DEFAULTS.region
  return new CloudDriver({ name: 'aws', defaults: { ...DEFAULTS, region }, connect: call => new Aws(call) }, deps)
}

class Aws implements Provider {
  readonly title = 'AWS'
  readonly #context: AwsContext
  readonly #ec2: Ec2Api

  constructor(call: AwsContext) {
    this.#context = call
    this.#ec2 = new Ec2Api(call)
  }

  async offer(request: Request): Promise<Offer> {
    const offer = await offerOf(this.#ec2, this.#context, request)
    const [name = ''] = request.names
    // The dry run omits the security group, which may not exist yet.
    if (!request.ignoresAvailability)
      await this.#ec2.dryRun('RunInstances', await this.#runInstancesParameters(name, request.publicKey, offer, []))
    return offer
  }

  /** Always false: in EC2 a name is only a tag, and need not be unique. */
  async isTaken(): Promise<boolean> {
    return false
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
      sshUser: this.#context.settings.user,
    }
  }

  async launch(name: string, publicKey: string, offer: Offer): Promise<void> {
    const instance = await this.#runInstancesParameters(name, publicKey, offer, [await this.#securityGroup(name)])
    await this.#ec2.call('RunInstances', { ClientToken: requestIdOf(name, this.#context.clock), ...instance })
  }

  async power({ id }: CloudMachine, action: PowerAction): Promise<void> {
    const force = action === 'kill' ? { Force: true, SkipOsShutdown: true } : {}
    await this.#ec2.call(action === 'start' ? 'StartInstances' : 'StopInstances', { InstanceId: [id], ...force })
  }

  async remove(name: string): Promise<void> {
    const machineTag = { [`tag:${TAG}`]: name }
    const InstanceId = (await this.#instances(machineTag)).map(instance => textAt(instance, 'instanceId'))
    if (InstanceId.length > 0) await this.#ec2.call('TerminateInstances', { InstanceId })
    await waitFor(`${name} to be terminated`, this.#context, async () => (await this.find(name)) === undefined)
    for (const volume of await this.#volumes({ ...machineTag, status: 'available' }))
      await unlessMissing(this.#ec2.call('DeleteVolume', { VolumeId: textAt(volume, 'volumeId') }))
    const usedVpcs = (await this.#instances({ 'tag-key': TAG })).map(instance => textAt(instance, 'vpcId'))
    for (const group of await this.#groups({ 'tag-key': TAG }))
      if (!usedVpcs.includes(textAt(group, 'vpcId')))
        await unlessMissing(this.#ec2.call('DeleteSecurityGroup', { GroupId: textAt(group, 'groupId') }))
  }

  async listTagged(): Promise<readonly CloudResource[]> {
    const tagged = { 'tag-key': TAG }
    const toResource = (kind: string, idField: string) => (element: XmlElement) => {
      const tag = select(element, 'tagSet/item').find(item => textAt(item, 'key') === TAG)
      const machine = textAt(tag, 'value') ?? ''
      return { kind, id: textAt(element, idField) ?? '', machine, isShared: kind === 'firewall' }
    }
    return [
      ...(await this.#instances(tagged)).map(toResource('server', 'instanceId')),
      ...(await this.#volumes({ ...tagged, status: ['creating', 'available', 'in-use'] })).map(
        toResource('disk', 'volumeId'),
      ),
      ...(await this.#groups(tagged)).map(toResource('firewall', 'groupId')),
    ]
  }

  async #runInstancesParameters(
    name: string,
    publicKey: string,
    { architecture }: Offer,
    SecurityGroupId: readonly (string | undefined)[],
  ): Promise<Parameters> {
    const { size, disk, subnet } = this.#context.settings
    const image = await findImage(this.#ec2, this.#context, architecture)
    // Install the key with cloud-init: an EC2 key pair would be one more resource, and supports only RSA and Ed25519.
    const userData = `#cloud-config\n${JSON.stringify({ hostname: name, ssh_authorized_keys: [publicKey] })}\n`
    const Ebs = { VolumeSize: disk, VolumeType: 'gp3', DeleteOnTermination: true }
    return {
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
    }
  }

  async #securityGroup(name: string): Promise<string | undefined> {
    const { region, subnet } = this.#context.settings
    const { vpcId: VpcId } = await findNetwork(this.#ec2, region, subnet)
    const find = async () => (await this.#groups({ 'group-name': TAG, 'vpc-id': VpcId }))[0]
    if ((await find()) === undefined) {
      const TagSpecification = [tagsOf('security-group', { [TAG]: name })]
      const group = { GroupName: TAG, GroupDescription: 'Machines of Shoal', VpcId, TagSpecification }
      await unlessExists(this.#ec2.call('CreateSecurityGroup', group))
    }
    const group = await waitFor(`the security group ${TAG}`, this.#context, find)
    const GroupId = textAt(group, 'groupId')
    // Add rules only to a group that has none, so that the user's changes are kept.
    if (select(group, 'ipPermissions/item').length > 0) return GroupId
    const IpPermissions = [
      ...PUBLIC_PORTS.map(({ protocol, ports }) => ({
        ...rangeOf(protocol, ports),
        IpRanges: [{ CidrIp: '0.0.0.0/0' }],
      })),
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
