import { CloudDriver } from './cloud/cloud-driver.ts'
import { readCredential, readEndpoint } from './cloud/environment.ts'
import { ProviderApi } from './cloud/provider-api.ts'
import { nameTaken, reasonOf, unlessMissing, type Refusal } from './cloud/provider-errors.ts'
import { CLUSTER_PORTS, fingerprintOf, PUBLIC_TCP_PORTS, TAG } from './cloud/provider.ts'
import type { Call, CloudMachine, CloudResource, PowerAction, Provider } from './cloud/provider.ts'
import { badOption, unknownChoice } from './driver-options.ts'
import type { DriverParts, MachineDriver, Quote } from './driver.ts'
import { waitFor } from './wait-for.ts'

const TITLE = 'DigitalOcean'
const DEFAULTS = { region: 'fra1', size: 's-1vcpu-2gb', image: 'debian-13-x64' }
const VARIABLES = ['DIGITALOCEAN_ACCESS_TOKEN', 'DIGITALOCEAN_TOKEN']
const POWER = { start: 'power_on', stop: 'shutdown', kill: 'power_off' }
const STATES = { new: 'starting', active: 'running', off: 'stopped', archive: 'stopped' } as const
const EVERYBODY = { addresses: ['0.0.0.0/0', '::/0'] }
/** Keys and firewalls cannot be tagged: their names are this prefix and the machine's name. */
const PREFIX = `${TAG}.`
const SHARED = [
  { kind: 'firewall', path: '/v2/firewalls', field: 'firewalls' },
  { kind: 'ssh-key', path: '/v2/account/keys', field: 'ssh_keys' },
]

interface Resource {
  readonly id: number | string
  readonly name: string
}
interface Droplet extends Resource {
  readonly status: keyof typeof STATES
  readonly tags: readonly string[]
  readonly networks: { readonly v4?: readonly { readonly type: string; readonly ip_address: string }[] }
}
interface Offer {
  readonly slug: string
  readonly available: boolean
}
interface Size extends Offer {
  readonly regions: readonly string[]
  readonly price_hourly: number
}
type OceanCall = Call<keyof typeof DEFAULTS>

export function openDigitalOcean(parts: DriverParts): MachineDriver {
  return new CloudDriver({ name: 'digitalocean', defaults: DEFAULTS, connect: call => new DigitalOcean(call) }, parts)
}

/** Most refusals have the id `unprocessable_entity`, so the message decides. */
function readRefusal(body: string): Refusal {
  const { id, message } = JSON.parse(body) as { id: string; message: string }
  const reason = reasonOf(message, [
    [/droplet limit/i, 'quota'],
    [/pending event/i, 'busy'],
    [/already in use|duplicate/i, 'exists'],
  ])
  return { code: id, message, reason }
}

class DigitalOcean implements Provider {
  readonly #call: OceanCall
  readonly #api: ProviderApi

  constructor(call: OceanCall) {
    const token = readCredential(call.environment, VARIABLES, 'a personal access token with write access')
    this.#call = call
    this.#api = new ProviderApi({
      ...call,
      title: TITLE,
      endpoint: readEndpoint(call.environment, ['DIGITALOCEAN_API_URL'], 'https://api.digitalocean.com'),
      variables: VARIABLES.join(' or '),
      secrets: [token],
      authorize: async () => ({ authorization: `Bearer ${token}` }),
      readRefusal,
    })
  }

  async quote(): Promise<Quote> {
    const { region, size, image } = this.#call.settings
    const regions = slugsOf(await this.#list<Offer>('/v2/regions', 'regions'))
    if (!regions.includes(region)) throw unknownChoice('region', region, `at ${TITLE}`, regions)
    const sizes = (await this.#list<Size>('/v2/sizes', 'sizes')).filter(each => each.regions.includes(region))
    const offer = sizes.find(({ slug, available }) => available && slug === size)
    if (offer === undefined) throw unknownChoice('size', size, `in ${region}`, slugsOf(sizes))
    if ((await unlessMissing(this.#api.send('GET', `/v2/images/${encodeURIComponent(image)}`))) === undefined)
      throw badOption(`unknown image "${image}" at ${TITLE}: use a slug such as ${DEFAULTS.image}, or an image's id`)
    return { description: `${size} with ${image} in ${region}`, price: `${+offer.price_hourly.toFixed(4)} USD/h` }
  }

  async find(name: string): Promise<CloudMachine | undefined> {
    const [droplet] = await this.#droplets({ tag_name: `${TAG}:${name}` })
    if (droplet === undefined) return undefined
    const addressOf = (kind: string) => droplet.networks.v4?.find(({ type }) => type === kind)?.ip_address
    return {
      name,
      id: String(droplet.id),
      state: STATES[droplet.status],
      address: addressOf('public'),
      privateAddress: addressOf('private'),
      sshUser: 'root',
    }
  }

  async launch(name: string, publicKey: string): Promise<void> {
    const { region, size, image } = this.#call.settings
    // By name, because tags are applied after a droplet is created.
    const findDroplet = async () => (await this.#droplets({ name }))[0]
    if ((await findDroplet()) !== undefined) throw nameTaken(TITLE, name)
    const fingerprint = fingerprintOf(publicKey)
    await this.#ensure('/v2/account/keys', { name: PREFIX + name, public_key: publicKey }, () =>
      unlessMissing(this.#api.send('GET', `/v2/account/keys/${fingerprint}`)),
    )
    // A firewall can only name a tag that exists.
    await this.#ensure('/v2/tags', { name: TAG }, () => unlessMissing(this.#api.send('GET', `/v2/tags/${TAG}`)))
    await this.#ensure('/v2/firewalls', firewallOf(name), async () =>
      (await this.#shared()).find(({ kind }) => kind === 'firewall'),
    )
    const droplet = {
      name,
      region,
      size,
      image: /^\d+$/.test(image) ? Number(image) : image,
      ssh_keys: [fingerprint],
      tags: [TAG, `${TAG}:${name}`],
    }
    await this.#ensure('/v2/droplets', droplet, findDroplet)
  }

  async power({ id }: CloudMachine, action: PowerAction): Promise<void> {
    await this.#api.send('POST', `/v2/droplets/${id}/actions`, { json: { type: POWER[action] } })
  }

  async remove(name: string): Promise<void> {
    const tag = `${TAG}:${name}`
    for (const { id } of await this.#droplets({ tag_name: tag })) await this.#delete(`/v2/droplets/${id}`)
    await waitFor(`${name} to be deleted`, this.#call, async () => (await this.find(name)) === undefined)
    await this.#delete(`/v2/tags/${tag}`)
    if ((await this.#droplets({ tag_name: TAG })).length > 0) return
    for (const { path } of await this.#shared()) await this.#delete(path)
    await this.#delete(`/v2/tags/${TAG}`)
  }

  async listTagged(): Promise<readonly CloudResource[]> {
    const servers = (await this.#droplets({ tag_name: TAG })).map(({ id, name, tags }) => ({
      kind: 'server',
      id: String(id),
      machine: tags.find(tag => tag.startsWith(`${TAG}:`))?.slice(TAG.length + 1) ?? name,
    }))
    return [...servers, ...(await this.#shared())]
  }

  async #shared(): Promise<(CloudResource & { readonly path: string })[]> {
    const found = []
    for (const { kind, path, field } of SHARED)
      for (const { id, name } of await this.#list<Resource>(path, field))
        if (name.startsWith(PREFIX))
          found.push({ kind, id: `${id}`, machine: name.slice(PREFIX.length), isShared: true, path: `${path}/${id}` })
    return found
  }

  async #ensure(path: string, json: unknown, find: () => Promise<unknown>): Promise<void> {
    await this.#api.createOnce(find, () => this.#api.send('POST', path, { json, once: true }))
  }

  async #delete(path: string): Promise<void> {
    await unlessMissing(this.#api.send('DELETE', path))
  }

  #droplets(query: Record<string, string>): Promise<Droplet[]> {
    return this.#list('/v2/droplets', 'droplets', query)
  }

  #list<T>(path: string, field: string, query: Record<string, string> = {}): Promise<T[]> {
    type Page = Record<string, T[] | null> & { links?: { pages?: { next?: string } } }
    return this.#api.pages(async (page = '1') => {
      const body = await this.#api.json<Page>('GET', path, { query: { ...query, per_page: '200', page } })
      return [body[field] ?? [], body.links?.pages?.next && String(Number(page) + 1)]
    })
  }
}

function slugsOf(offers: readonly Offer[]): string[] {
  return offers.filter(({ available }) => available).map(({ slug }) => slug)
}

function firewallOf(name: string): object {
  return {
    name: PREFIX + name,
    tags: [TAG],
    inbound_rules: [
      ...PUBLIC_TCP_PORTS.map(ports => ({ protocol: 'tcp', ports, sources: EVERYBODY })),
      ...CLUSTER_PORTS.map(rule => ({ ...rule, sources: { tags: [TAG] } })),
    ],
    // Without outbound rules nothing leaves a droplet. "0" stands for all ports.
    outbound_rules: ['tcp', 'udp', 'icmp'].map(protocol => ({ protocol, ports: '0', destinations: EVERYBODY })),
  }
}
