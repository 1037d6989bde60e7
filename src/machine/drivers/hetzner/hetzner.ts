import { CloudDriver } from '../cloud/cloud-driver.ts'
import type { ProviderApi } from '../cloud/provider-api.ts'
import { unlessMissing } from '../cloud/provider-errors.ts'
import { fingerprintOf, PRIVATE_SUBNET, PUBLIC_PORTS, TAG } from '../cloud/provider.ts'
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
import { connectHetzner, list, refusalOf, TITLE } from './hetzner-api.ts'
import { locationsInZoneOf, offerOf } from './offer.ts'

const DEFAULTS = { region: 'nbg1', size: '', image: 'debian-13' }
const POWER = { start: 'poweron', stop: 'shutdown', kill: 'poweroff' }
/** The kinds of resources that all machines use, by API collection. They are deleted with the last machine. */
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
  readonly server_type: { readonly name: string }
  readonly public_net: { readonly ipv4: { readonly ip: string } | null }
  readonly private_net: readonly { readonly ip: string }[]
}
interface Action {
  readonly id: number
  readonly status: 'running' | 'success' | 'error'
  readonly error: { readonly code: string; readonly message: string } | null
}
/** A new server is started and attached to its network by `next_actions`. */
interface ActionResponse {
  readonly id?: number
  readonly action?: Action
  readonly actions?: readonly Action[]
  readonly next_actions?: readonly Action[]
}
type HetznerCall = CallContext<keyof typeof DEFAULTS>

export function openHetzner(deps: DriverDeps): MachineDriver {
  return new CloudDriver({ name: 'hetzner', defaults: DEFAULTS, connect: call => new Hetzner(call) }, deps)
}

class Hetzner implements Provider {
  readonly title = TITLE
  readonly #call: HetznerCall
  readonly #api: ProviderApi

  constructor(call: HetznerCall) {
    this.#call = call
    this.#api = connectHetzner(call)
  }

  offer(request: Request): Promise<Offer> {
    return offerOf(this.#api, this.#call, request)
  }

  async isTaken(name: string): Promise<boolean> {
    return (await this.#list('servers', { name })).length > 0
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
      size: server.server_type.name,
    }
  }

  async launch(name: string, publicKey: string, { size }: Offer): Promise<void> {
    const { region, image } = this.#call.settings
    const labels = { [TAG]: name }
    const [{ network_zone: zone }] = await locationsInZoneOf(this.#api, region)
    const fingerprint = fingerprintOf(publicKey)
    // A project holds a key only once, so one that the user has uploaded is used as it is.
    const keyName = `${TAG}-${fingerprint.replaceAll(':', '')}`
    const key = await this.#ensure('ssh_keys', { name: keyName, labels, public_key: publicKey }, { fingerprint })
    // Firewalls do not filter private networks, so the cluster's ports need no rule.
    const rules = PUBLIC_PORTS.map(({ protocol, ports }) => ({
      direction: 'in',
      protocol,
      port: ports,
      source_ips: ['0.0.0.0/0', '::/0'],
    }))
    const firewall = await this.#ensure('firewalls', { name: TAG, labels, rules })
    const network = await this.#ensure('networks', {
      name: `${TAG}-${zone}`,
      labels,
      ip_range: PRIVATE_SUBNET,
      subnets: [{ type: 'cloud', network_zone: zone, ip_range: PRIVATE_SUBNET }],
    })
    const server = {
      name,
      labels,
      location: region,
      server_type: size,
      image,
      ssh_keys: [key],
      firewalls: [{ firewall }],
      networks: [network],
    }
    await this.#ensure('servers', server, { label_selector: `${TAG}=${name}` })
  }

  async power({ id }: CloudMachine, action: PowerAction): Promise<void> {
    await this.#awaitActions(await this.#api.json('POST', `/servers/${id}/actions/${POWER[action]}`))
  }

  async remove(name: string): Promise<void> {
    const machine = await this.find(name)
    if (machine !== undefined) {
      await this.#awaitActions((await unlessMissing(this.#api.json('DELETE', `/servers/${machine.id}`))) ?? {})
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

  /** Returns the id of the resource, which it creates unless `query` finds it. */
  async #ensure(
    collection: string,
    json: { readonly name: string } & Record<string, unknown>,
    query: Record<string, string> = { name: json.name },
  ): Promise<number> {
    const created = await this.#api.createOnce(
      async () => (await this.#list<Resource>(collection, query)).map(({ id }) => ({ id }))[0],
      async (): Promise<ActionResponse & { id: number }> => {
        const response = await this.#api.json<Record<string, Resource>>('POST', `/${collection}`, { json, once: true })
        return { ...response, id: response[collection.slice(0, -1)]?.id ?? 0 }
      },
    )
    await this.#awaitActions(created)
    return created.id
  }

  async #awaitActions({ action, actions = [], next_actions = [] }: ActionResponse): Promise<void> {
    for (const { id } of [action ?? [], actions, next_actions].flat()) {
      const { error } = await waitFor(`action ${id} at ${TITLE}`, this.#call, async () => {
        const now = (await this.#api.json<{ action: Action }>('GET', `/actions/${id}`)).action
        return now.status !== 'running' && now
      })
      if (error !== null) throw this.#api.error(refusalOf(error))
    }
  }

  #list<T>(collection: string, query: Record<string, string> = {}): Promise<T[]> {
    return list(this.#api, collection, query)
  }
}
