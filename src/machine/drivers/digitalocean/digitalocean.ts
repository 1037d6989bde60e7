import { CloudDriver } from '../cloud/cloud-driver.ts'
import type { ProviderApi } from '../cloud/provider-api.ts'
import { unlessMissing } from '../cloud/provider-errors.ts'
import {
  CLUSTER_PORTS,
  fingerprintOf,
  PUBLIC_PORTS,
  TAG,
  type CallContext,
  type CloudMachine,
  type CloudResource,
  type Offer,
  type PowerAction,
  type Provider,
  type Request,
} from '../cloud/provider.ts'
import type { DriverDeps, MachineDriver } from '../driver.ts'
import { waitFor } from '../wait-for.ts'
import { connectDigitalOcean, list, TITLE } from './digitalocean-api.ts'
import { offerOf } from './offer.ts'

const DEFAULTS = { region: 'fra1', size: 's-1vcpu-2gb', image: 'debian-13-x64' }
const POWER = { start: 'power_on', stop: 'shutdown', kill: 'power_off' }
const STATES = { new: 'starting', active: 'running', off: 'stopped', archive: 'stopped' } as const
const EVERYBODY = { addresses: ['0.0.0.0/0', '::/0'] }
/** Keys and firewalls cannot be tagged: their names are this prefix and the machine's name. */
const PREFIX = `${TAG}.`
/** The resources that all machines use. They are deleted with the last machine. */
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
type OceanCall = CallContext<keyof typeof DEFAULTS>

export function openDigitalOcean(deps: DriverDeps): MachineDriver {
  return new CloudDriver({ name: 'digitalocean', defaults: DEFAULTS, connect: call => new DigitalOcean(call) }, deps)
}

class DigitalOcean implements Provider {
  readonly title = TITLE
  readonly #call: OceanCall
  readonly #api: ProviderApi

  constructor(call: OceanCall) {
    this.#call = call
    this.#api = connectDigitalOcean(call)
  }

  offer(request: Request): Promise<Offer> {
    return offerOf(this.#api, this.#call, request)
  }

  async isTaken(name: string): Promise<boolean> {
    return (await this.#droplets({ name })).length > 0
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
    const fingerprint = fingerprintOf(publicKey)
    await this.#ensure('/v2/account/keys', { name: PREFIX + name, public_key: publicKey }, () =>
      unlessMissing(this.#api.send('GET', `/v2/account/keys/${fingerprint}`)),
    )
    // A firewall can only name a tag that exists.
    await this.#ensure('/v2/tags', { name: TAG }, () => unlessMissing(this.#api.send('GET', `/v2/tags/${TAG}`)))
    await this.#ensure('/v2/firewalls', firewallOf(name), async () =>
      (await this.#listShared()).find(({ kind }) => kind === 'firewall'),
    )
    const droplet = {
      name,
      region,
      size,
      image: /^\d+$/.test(image) ? Number(image) : image,
      ssh_keys: [fingerprint],
      tags: [TAG, `${TAG}:${name}`],
    }
    // Look the droplet up by name, because its tags are applied only after it is created.
    await this.#ensure('/v2/droplets', droplet, async () => (await this.#droplets({ name }))[0])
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
    for (const { path } of await this.#listShared()) await this.#delete(path)
    await this.#delete(`/v2/tags/${TAG}`)
  }

  async listTagged(): Promise<readonly CloudResource[]> {
    const servers = (await this.#droplets({ tag_name: TAG })).map(({ id, name, tags }) => ({
      kind: 'server',
      id: String(id),
      machine: tags.find(tag => tag.startsWith(`${TAG}:`))?.slice(TAG.length + 1) ?? name,
    }))
    return [...servers, ...(await this.#listShared())]
  }

  async #listShared(): Promise<(CloudResource & { readonly path: string })[]> {
    const found = []
    for (const { kind, path, field } of SHARED)
      for (const { id, name } of await list<Resource>(this.#api, path, field))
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
    return list(this.#api, '/v2/droplets', 'droplets', query)
  }
}

function firewallOf(name: string): object {
  return {
    name: PREFIX + name,
    tags: [TAG],
    inbound_rules: [
      ...PUBLIC_PORTS.map(rule => ({ ...rule, sources: EVERYBODY })),
      ...CLUSTER_PORTS.map(rule => ({ ...rule, sources: { tags: [TAG] } })),
    ],
    // Without outbound rules nothing leaves a droplet. "0" stands for all ports.
    outbound_rules: ['tcp', 'udp', 'icmp'].map(protocol => ({ protocol, ports: '0', destinations: EVERYBODY })),
  }
}
