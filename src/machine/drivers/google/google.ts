import { CloudDriver } from '../cloud/cloud-driver.ts'
import { badCredentials, readVariable } from '../cloud/environment.ts'
import type { ApiRequest, ProviderApi } from '../cloud/provider-api.ts'
import { unlessExists, unlessMissing, type Refusal } from '../cloud/provider-errors.ts'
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
import { connectCompute, list, readAccount, refusalOf, TITLE } from './compute-api.ts'
import { imagePath, offerOf } from './offer.ts'

const DEFAULTS = {
  region: 'us-central1-a',
  size: 'e2-small',
  image: 'debian-13',
  disk: '30',
  project: '',
  network: 'default',
}
const USER = 'shoal'
const STATES: Readonly<Record<string, CloudMachine['state']>> = {
  RUNNING: 'running',
  PENDING_STOP: 'stopping',
  STOPPING: 'stopping',
  SUSPENDING: 'stopping',
  STOPPED: 'stopped',
  SUSPENDED: 'stopped',
  TERMINATED: 'stopped',
}
/** Firewall rules have no labels: their description is this prefix and the machine's name. */
const DESCRIPTION_PREFIX = `${TAG}=`

interface Resource {
  readonly id: string
  readonly name: string
  readonly description?: string
  readonly labels?: Readonly<Record<string, string>>
}
interface Instance extends Resource {
  readonly status: string
  readonly networkInterfaces: readonly { networkIP?: string; accessConfigs?: readonly { natIP?: string }[] }[]
}
interface Operation {
  readonly name: string
  readonly status: string
  readonly error?: { readonly errors: readonly Refusal[] }
}
type GoogleCall = CallContext<keyof typeof DEFAULTS>

export function openGoogle(deps: DriverDeps): MachineDriver {
  const { environment } = deps
  const project = readVariable(environment, 'GOOGLE_CLOUD_PROJECT') ?? readAccount(environment).project
  const defaults = { ...DEFAULTS, project }
  return new CloudDriver({ name: 'google', defaults, connect: call => new Google(call) }, deps)
}

class Google implements Provider {
  readonly title = TITLE
  readonly #call: GoogleCall
  readonly #api: ProviderApi
  readonly #project: string
  readonly #zone: string
  readonly #global: string

  constructor(call: GoogleCall) {
    this.#call = call
    this.#api = connectCompute(call)
    if (call.settings.project === '')
      throw badCredentials("GOOGLE_CLOUD_PROJECT is not set: set it to the project's id")
    this.#project = `/projects/${encodeURIComponent(call.settings.project)}`
    this.#zone = `${this.#project}/zones/${encodeURIComponent(call.settings.region)}`
    this.#global = `${this.#project}/global`
  }

  offer(request: Request): Promise<Offer> {
    return offerOf(this.#api, this.#project, this.#call.settings, request)
  }

  async isTaken(name: string): Promise<boolean> {
    return (await this.#get(`${this.#zone}/instances/${name}`)) !== undefined
  }

  async find(name: string): Promise<CloudMachine | undefined> {
    const instance = await this.#get<Instance>(`${this.#zone}/instances/${name}`)
    if (instance?.labels?.[TAG] !== name) return undefined
    const [nic] = instance.networkInterfaces
    return {
      name,
      id: instance.id,
      state: STATES[instance.status] ?? 'starting',
      address: nic?.accessConfigs?.[0]?.natIP,
      privateAddress: nic?.networkIP,
      sshUser: USER,
    }
  }

  async launch(name: string, publicKey: string): Promise<void> {
    const { region, size, image, disk } = this.#call.settings
    const network = `global/networks/${this.#call.settings.network}`
    await this.#ensureFirewall('public', name, {
      sourceRanges: ['0.0.0.0/0'],
      allowed: PUBLIC_PORTS.map(({ protocol, ports }) => ({ IPProtocol: protocol, ports: [ports] })),
    })
    await this.#ensureFirewall('cluster', name, {
      sourceTags: [TAG],
      allowed: CLUSTER_PORTS.map(({ protocol, ports }) => ({ IPProtocol: protocol, ports: [ports] })),
    })
    const labels = { [TAG]: name }
    const items = [
      { key: 'ssh-keys', value: `${USER}:${publicKey} ${USER}` },
      // OS Login would ignore the key.
      { key: 'enable-oslogin', value: 'FALSE' },
    ]
    const json = {
      name,
      labels,
      machineType: `zones/${region}/machineTypes/${size}`,
      tags: { items: [TAG] },
      metadata: { items },
      disks: [
        { boot: true, autoDelete: true, initializeParams: { sourceImage: imagePath(image), diskSizeGb: disk, labels } },
      ],
      networkInterfaces: [{ network, accessConfigs: [{ type: 'ONE_TO_ONE_NAT', name: 'External NAT' }] }],
    }
    await this.#change('POST', this.#zone, 'instances', { json })
  }

  async power({ name }: CloudMachine, action: PowerAction): Promise<void> {
    const query = action === 'kill' ? { noGracefulShutdown: 'true' } : {}
    await this.#change('POST', this.#zone, `instances/${name}/${action === 'start' ? 'start' : 'stop'}`, { query })
  }

  async remove(name: string): Promise<void> {
    for (const path of [`instances/${name}`, `disks/${name}`])
      if ((await this.#get(`${this.#zone}/${path}`))?.labels?.[TAG] === name)
        await unlessMissing(this.#change('DELETE', this.#zone, path))
    if ((await this.#labelled('instances', 'server')).length > 0) return
    for (const { id } of await this.#firewalls())
      await unlessMissing(this.#change('DELETE', this.#global, `firewalls/${id}`))
  }

  async listTagged(): Promise<readonly CloudResource[]> {
    const servers = await this.#labelled('instances', 'server')
    return [...servers, ...(await this.#labelled('disks', 'disk')), ...(await this.#firewalls())]
  }

  async #ensureFirewall(purpose: string, machine: string, rule: object): Promise<void> {
    const { network } = this.#call.settings
    const name = `${TAG}-${network.slice(0, 40)}-${purpose}`
    if ((await this.#get(`${this.#global}/firewalls/${encodeURIComponent(name)}`)) !== undefined) return
    const description = DESCRIPTION_PREFIX + machine
    const json = { name, description, network: `global/networks/${network}`, targetTags: [TAG], ...rule }
    await unlessExists(this.#change('POST', this.#global, 'firewalls', { json }))
  }

  async #firewalls(): Promise<CloudResource[]> {
    return (await list<Resource>(this.#api, `${this.#global}/firewalls`)).flatMap(({ name, description = '' }) =>
      description.startsWith(DESCRIPTION_PREFIX)
        ? { kind: 'firewall', id: name, machine: description.slice(DESCRIPTION_PREFIX.length), isShared: true }
        : [],
    )
  }

  /** Lists the resources of a collection that have Shoal's label, in all zones. */
  #labelled(collection: string, kind: string): Promise<CloudResource[]> {
    type Page = { items?: Record<string, Partial<Record<string, Resource[]>>>; nextPageToken?: string }
    return this.#api.pages(async pageToken => {
      const query = { filter: `labels.${TAG}:*`, pageToken }
      const page = await this.#api.json<Page>('GET', `${this.#project}/aggregated/${collection}`, { query })
      const resources = Object.values(page.items ?? {}).flatMap(scope => scope[collection] ?? [])
      return [resources.map(({ id, labels }) => ({ kind, id, machine: labels?.[TAG] ?? '' })), page.nextPageToken]
    })
  }

  /** Sends a request, and waits for its operation. */
  async #change(method: string, scope: string, path: string, request: ApiRequest = {}): Promise<void> {
    const requestId = requestIdOf(`${method} ${path} ${JSON.stringify(request)}`, this.#call.clock)
    const query = { ...request.query, requestId }
    const { name } = await this.#api.json<Operation>(method, `${scope}/${path}`, { ...request, query })
    const { error } = await waitFor(`${name} at Google Cloud`, this.#call, async () => {
      const operation = await this.#api.json<Operation>('GET', `${scope}/operations/${encodeURIComponent(name)}`)
      return operation.status === 'DONE' && operation
    })
    if (error !== undefined) throw this.#api.error(refusalOf(error.errors[0] ?? {}))
  }

  #get<T = Resource>(path: string): Promise<T | undefined> {
    return unlessMissing(this.#api.json<T>('GET', path))
  }
}
