import { CloudDriver } from '../cloud/cloud-driver.ts'
import { badCredentials, readVariable } from '../cloud/environment.ts'
import { unlessMissing } from '../cloud/provider-errors.ts'
import { TAG } from '../cloud/provider.ts'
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
import { DEFAULT_IMAGE, imageReferenceOf } from './image.ts'
import { offerOf } from './offer.ts'
import * as bodies from './resource-bodies.ts'
import { ResourceManager } from './resource-manager.ts'

const DEFAULTS = { region: 'eastus', size: '', image: DEFAULT_IMAGE, disk: '30', subscription: '' }
const TYPES = {
  server: 'Microsoft.Compute/virtualMachines',
  disk: 'Microsoft.Compute/disks',
  interface: 'Microsoft.Network/networkInterfaces',
  address: 'Microsoft.Network/publicIPAddresses',
  network: 'Microsoft.Network/virtualNetworks',
  firewall: 'Microsoft.Network/networkSecurityGroups',
}
type Kind = keyof typeof TYPES
/** The resources that belong to one machine, in deletion order: a resource in use cannot be deleted. */
const PER_MACHINE = ['server', 'disk', 'interface', 'address'] as const
const SHARED = ['network', 'firewall'] as const
const STATES: Readonly<Record<string, CloudMachine['state']>> = {
  'PowerState/running': 'running',
  'PowerState/stopping': 'stopping',
  'PowerState/deallocating': 'stopping',
  'PowerState/stopped': 'stopped',
  'PowerState/deallocated': 'stopped',
}

interface Resource<Properties = unknown> {
  readonly id: string
  readonly name: string
  readonly type: string
  readonly tags?: Readonly<Record<string, string>>
  readonly properties: Properties
}
type VirtualMachine = Resource<{
  hardwareProfile: { vmSize: string }
  instanceView?: { statuses?: readonly { code: string }[] }
}>
type Interface = Resource<{ ipConfigurations: readonly { properties: { privateIPAddress?: string } }[] }>
type AzureContext = CallContext<keyof typeof DEFAULTS>

export function openAzure(deps: DriverDeps): MachineDriver {
  const defaults = { ...DEFAULTS, subscription: readVariable(deps.environment, 'AZURE_SUBSCRIPTION_ID') ?? '' }
  return new CloudDriver({ name: 'azure', defaults, connect: call => new Azure(call) }, deps)
}

class Azure implements Provider {
  readonly title = 'Azure'
  readonly #settings: AzureContext['settings']
  readonly #arm: ResourceManager
  readonly #subscription: string
  /** The resource group's path. There is one group per region, because a virtual network is regional. */
  readonly #group: string

  constructor(call: AzureContext) {
    const { subscription, region } = call.settings
    this.#settings = call.settings
    this.#arm = new ResourceManager(call)
    if (subscription === '') throw badCredentials("AZURE_SUBSCRIPTION_ID is not set: set it to the subscription's id")
    this.#subscription = `/subscriptions/${encodeURIComponent(subscription)}`
    this.#group = `${this.#subscription}/resourceGroups/${TAG}-${encodeURIComponent(region)}`
  }

  async offer(request: Request): Promise<Offer> {
    const addresses = await unlessMissing(this.#arm.list<Resource>(`${this.#group}/providers/${TYPES.address}`))
    const addressesHeld = addresses?.filter(({ name }) => request.names.includes(name)).length ?? 0
    return offerOf(this.#arm, this.#subscription, this.#settings, { ...request, addressesHeld })
  }

  async isTaken(name: string): Promise<boolean> {
    for (const kind of PER_MACHINE) {
      const existing = await this.#arm.get<Resource>(this.#id(kind, name))
      if (existing !== undefined && existing.tags?.[TAG] !== name) return true
    }
    return false
  }

  async find(name: string): Promise<CloudMachine | undefined> {
    const machine = await this.#arm.get<VirtualMachine>(this.#id('server', name), { $expand: 'instanceView' })
    if (machine?.tags?.[TAG] !== name) return undefined
    const address = await this.#arm.get<Resource<{ ipAddress?: string }>>(this.#id('address', name))
    const nic = await this.#arm.get<Interface>(this.#id('interface', name))
    const power = machine.properties.instanceView?.statuses?.find(({ code }) => code.startsWith('PowerState/'))
    return {
      name,
      id: machine.id,
      state: STATES[power?.code ?? ''] ?? 'starting',
      address: address?.properties.ipAddress,
      privateAddress: nic?.properties.ipConfigurations[0]?.properties.privateIPAddress,
      sshUser: bodies.USER,
      size: machine.properties.hardwareProfile.vmSize,
    }
  }

  async launch(name: string, publicKey: string, { size }: Offer): Promise<void> {
    const { region, image, disk } = this.#settings
    const put = (id: string, body: object) =>
      this.#arm.change('PUT', id, { json: { location: region, tags: { [TAG]: name }, ...body } })
    // Create shared resources only if missing, because a PUT would also replace rules that the user has added.
    const ensure = async (id: string, body: object) => (await this.#arm.get(id)) ?? (await put(id, body))
    const [firewall, network] = [this.#id('firewall', TAG), this.#id('network', TAG)]
    const [address, interfaceId] = [this.#id('address', name), this.#id('interface', name)]
    await ensure(this.#group, {})
    await ensure(firewall, bodies.securityGroup())
    await ensure(network, bodies.virtualNetwork(firewall))
    await put(address, bodies.publicAddress())
    await put(interfaceId, bodies.networkInterface(network, address))
    const imageReference = imageReferenceOf(image)
    const spec = { name, publicKey, size, diskSizeGB: Number(disk), imageReference, interfaceId }
    await put(this.#id('server', name), bodies.virtualMachine(spec))
  }

  async power({ name }: CloudMachine, action: PowerAction): Promise<void> {
    const id = this.#id('server', name)
    if (action === 'kill') await this.#arm.change('POST', `${id}/powerOff`, { query: { skipShutdown: 'true' } })
    // Stop by deallocating, because a machine that is only powered off is still billed.
    await this.#arm.change('POST', `${id}/${action === 'start' ? 'start' : 'deallocate'}`)
  }

  async remove(name: string): Promise<void> {
    for (const kind of PER_MACHINE) await this.#deleteIfTagged(this.#id(kind, name))
    // List interfaces through Microsoft.Network, because the resource group's own list lags behind.
    const interfaces = await unlessMissing(this.#arm.list(`${this.#group}/providers/${TYPES.interface}`))
    if (interfaces === undefined || interfaces.length > 0) return
    for (const kind of SHARED) await this.#deleteIfTagged(this.#id(kind, TAG))
    // Delete the resource group only if it is empty, because its content, which may be the user's, would go with it.
    // Ignore resources that were deleted above but are still listed.
    const isGone = (resource: Resource): boolean => resource.tags?.[TAG] === name || isShared(resource)
    if ((await this.#resources()).every(isGone)) await this.#deleteIfTagged(this.#group)
  }

  async listTagged(): Promise<readonly CloudResource[]> {
    const group = await this.#arm.get<Resource>(this.#group)
    if (group === undefined) return []
    return [...(await this.#resources()), group].flatMap(resource => {
      const machine = resource.tags?.[TAG]
      if (machine === undefined) return []
      const isGroup = resource === group
      const kind = isGroup ? 'resource-group' : kindOf(resource)
      return { kind, id: resource.id, machine, isShared: isGroup || isShared(resource) }
    })
  }

  async #resources(): Promise<Resource[]> {
    return (await unlessMissing(this.#arm.list<Resource>(`${this.#group}/resources`))) ?? []
  }

  async #deleteIfTagged(id: string): Promise<void> {
    if ((await this.#arm.get<Resource>(id))?.tags?.[TAG] !== undefined) await this.#arm.delete(id)
  }

  #id(kind: Kind, name: string): string {
    return `${this.#group}/providers/${TYPES[kind]}/${name}`
  }
}

function kindOf({ type }: Resource): string {
  return Object.entries(TYPES).find(([, known]) => known.toLowerCase() === type.toLowerCase())?.[0] ?? type
}

function isShared(resource: Resource): boolean {
  return resource.tags?.[TAG] !== undefined && SHARED.some(kind => kind === kindOf(resource))
}
