import { CloudDriver } from './cloud/cloud-driver.ts'
import { readCredential, readEndpoint } from './cloud/environment.ts'
import { ProviderApi } from './cloud/provider-api.ts'
import { nameTaken, reasonOf, unlessMissing, type Refusal } from './cloud/provider-errors.ts'
import { fingerprintOf, PRIVATE_SUBNET, PUBLIC_TCP_PORTS, TAG } from './cloud/provider.ts'
import type { Call, CloudMachine, CloudResource, PowerAction, Provider } from './cloud/provider.ts'
import { unknownChoice } from './driver-options.ts'
import type { DriverParts, MachineDriver, Quote } from './driver.ts'
import { waitFor } from './wait-for.ts'

const TITLE = 'Hetzner'
const DEFAULTS = { region: 'fsn1', size: 'cx23', image: 'debian-13' }
const POWER = { start: 'poweron', stop: 'shutdown', kill: 'poweroff' }
const SHARED = { firewalls: 'firewall', networks: 'network', ssh_keys: 'ssh-key' }
const STATES: Readonly<Record<string, CloudMachine['state']>> = {
  running: 'running',
  off: 'stopped',
  stopping: 'stopping',
  deleting: 'stopping',
}

interface Resource {
  readonly id: number
  readonly name: string
  readonly labels: Readonly<Record<string, string>>
}
interface Server extends Resource {
  readonly status: string
  readonly public_net: { readonly ipv4: { readonly ip: string } | null }
  readonly private_net: readonly { readonly ip: string }[]
}
interface ServerType extends Resource {
  readonly architecture: string
  readonly prices: readonly { readonly location: string; readonly price_hourly: { readonly gross: string } }[]
}
interface Action {
  readonly id: number
  readonly status: 'running' | 'success' | 'error'
  readonly error: { readonly code: string; readonly message: string } | null
}
type HetznerCall = Call<keyof typeof DEFAULTS>

export function openHetzner(parts: DriverParts): MachineDriver {
  return new CloudDriver({ name: 'hetzner', defaults: DEFAULTS, connect: call => new Hetzner(call) }, parts)
}

function refusalOf({ code, message }: { readonly code: string; readonly message: string }): Refusal {
  const reason = reasonOf(code, [
    [/^(resource_limit_exceeded|resource_unavailable|placement_error)$/, 'quota'],
    [/^(locked|conflict|resource_in_use)$/, 'busy'],
    [/^uniqueness_error$/, 'exists'],
  ])
  return { code, message, reason }
}

class Hetzner implements Provider {
  readonly #call: HetznerCall
  readonly #api: ProviderApi

  constructor(call: HetznerCall) {
    const token = readCredential(call.environment, ['HCLOUD_TOKEN'], 'a read and write API token of the project')
    this.#call = call
    this.#api = new ProviderApi({
      ...call,
      title: TITLE,
      endpoint: readEndpoint(call.environment, ['HCLOUD_ENDPOINT'], 'https://api.hetzner.cloud/v1'),
      variables: 'HCLOUD_TOKEN',
      secrets: [token],
      authorize: async () => ({ authorization: `Bearer ${token}` }),
      readRefusal: body => refusalOf((JSON.parse(body) as { error: { code: string; message: string } }).error),
    })
  }

  async quote(): Promise<Quote> {
    const { region, size, image } = this.#call.settings
    await this.#networkZone()
    const priceOf = (type: ServerType) => type.prices.find(({ location }) => location === region)
    const types = (await this.#list<ServerType>('server_types')).filter(priceOf)
    const type = types.find(({ name }) => name === size)
    if (type === undefined) throw unknownChoice('size', size, `in ${region}`, namesOf(types))
    const images = await this.#list<Resource>('images', { architecture: type.architecture })
    if (!images.some(({ id, name }) => name === image || String(id) === image))
      throw unknownChoice('image', image, `for ${size}`, namesOf(images).filter(Boolean))
    const price = Number(priceOf(type)?.price_hourly.gross)
    const { pricing } = await this.#api.json<{ pricing: { currency: string } }>('GET', '/pricing')
    return { description: `${size} with ${image} in ${region}`, price: `${price} ${pricing.currency}/h` }
  }

  async find(name: string): Promise<CloudMachine | undefined> {
    const [server] = await this.#list<Server>('servers', { label_selector: `${TAG}=${name}` })
    if (server === undefined) return undefined
    return {
      name,
      id: String(server.id),
      state: STATES[server.status] ?? 'starting',
      address: server.public_net.ipv4?.ip,
      privateAddress: server.private_net[0]?.ip,
      sshUser: 'root',
    }
  }

  async launch(name: string, publicKey: string): Promise<void> {
    const { region, size, image } = this.#call.settings
    if ((await this.#list('servers', { name })).length > 0) throw nameTaken(TITLE, name)
    const labels = { [TAG]: name }
    const zone = await this.#networkZone()
    const fingerprint = fingerprintOf(publicKey)
    // A project holds a key only once, so one that the user has uploaded is used as it is.
    const keyName = `${TAG}-${fingerprint.replaceAll(':', '')}`
    const key = await this.#ensure('ssh_keys', { name: keyName, labels, public_key: publicKey }, { fingerprint })
    // Firewalls do not filter private networks, so the cluster's ports need no rule.
    const rules = PUBLIC_TCP_PORTS.map(port => ({
      direction: 'in',
      protocol: 'tcp',
      port,
      source_ips: ['0.0.0.0/0', '::/0'],
    }))
    const firewall = await this.#ensure('firewalls', { name: TAG, labels, rules })
    const network = await this.#ensure('networks', {
      name: `${TAG}-${zone}`,
      labels,
      ip_range: PRIVATE_SUBNET,
      subnets: [{ type: 'cloud', network_zone: zone, ip_range: PRIVATE_SUBNET }],
    })
    await this.#ensure('servers', {
      name,
      labels,
      location: region,
      server_type: size,
      image,
      ssh_keys: [key],
      firewalls: [{ firewall }],
      networks: [network],
    })
  }

  async power({ id }: CloudMachine, action: PowerAction): Promise<void> {
    await this.#finish(await this.#api.json('POST', `/servers/${id}/actions/${POWER[action]}`))
  }

  async remove(name: string): Promise<void> {
    const machine = await this.find(name)
    if (machine !== undefined) {
      await this.#finish((await unlessMissing(this.#api.json('DELETE', `/servers/${machine.id}`))) ?? {})
      await waitFor(`${name} to be deleted`, this.#call, async () => (await this.find(name)) === undefined)
    }
    if ((await this.#list('servers', { label_selector: TAG })).length > 0) return
    for (const collection of Object.keys(SHARED))
      for (const { id } of await this.#list<Resource>(collection, { label_selector: TAG }))
        await unlessMissing(this.#api.send('DELETE', `/${collection}/${id}`))
  }

  async listTagged(): Promise<readonly CloudResource[]> {
    const found: CloudResource[] = []
    for (const [collection, kind] of Object.entries({ servers: 'server', ...SHARED }))
      for (const { id, labels } of await this.#list<Resource>(collection, { label_selector: TAG }))
        found.push({ kind, id: String(id), machine: labels[TAG] ?? '', isShared: kind !== 'server' })
    return found
  }

  async #networkZone(): Promise<string> {
    const { region } = this.#call.settings
    const locations = await this.#list<Resource & { network_zone: string }>('locations')
    const location = locations.find(({ name }) => name === region)
    if (location === undefined) throw unknownChoice('region', region, `at ${TITLE}`, namesOf(locations))
    return location.network_zone
  }

  /** Returns the id of the resource, which it creates unless `query` finds it. */
  async #ensure(
    collection: string,
    json: { readonly name: string } & Record<string, unknown>,
    query: Record<string, string> = { name: json.name },
  ): Promise<number> {
    type Created = Record<string, Resource> & { action?: Action }
    const created = await this.#api.createOnce(
      async () => (await this.#list<Resource>(collection, query)).map(({ id }) => ({ id }))[0],
      async (): Promise<{ id: number; action?: Action }> => {
        const response = await this.#api.json<Created>('POST', `/${collection}`, { json, once: true })
        return { id: response[collection.slice(0, -1)]?.id ?? 0, action: response.action }
      },
    )
    await this.#finish(created)
    return created.id
  }

  async #finish({ action }: { readonly id?: number; readonly action?: Action }): Promise<void> {
    if (action === undefined) return
    const { error } = await waitFor(`action ${action.id} at ${TITLE}`, this.#call, async () => {
      const now = (await this.#api.json<{ action: Action }>('GET', `/actions/${action.id}`)).action
      return now.status !== 'running' && now
    })
    if (error !== null) throw this.#api.error(refusalOf(error))
  }

  #list<T>(collection: string, query: Record<string, string> = {}): Promise<T[]> {
    type Page = Record<string, T[]> & { meta?: { pagination: { next_page: number | null } } }
    return this.#api.pages(async page => {
      const body = await this.#api.json<Page>('GET', `/${collection}`, { query: { ...query, per_page: '50', page } })
      return [body[collection] ?? [], body.meta?.pagination.next_page?.toString()]
    })
  }
}

function namesOf(resources: readonly Resource[]): string[] {
  return resources.map(({ name }) => name)
}
