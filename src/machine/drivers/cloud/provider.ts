import { createHash } from 'node:crypto'
import type { Clock } from '../../../base/clock.ts'
import { sha256Hex } from '../../../system/sha256.ts'
import type { Settings } from '../driver-options.ts'
import type { Architecture, DriverDeps, MachineAction, ProvidedMachine, TaggedResource } from '../driver.ts'

/** The tag or label on everything that a driver creates. Its value is the machine's name. */
export const TAG = 'shoal-machine'

/**
 * Ports open to the internet: SSH, the HTTP ingress, and DNS, on which the ingress answers DNS-01 challenges for
 * wildcard certificates.
 */
export const PUBLIC_PORTS = [
  { protocol: 'tcp', ports: '22' },
  { protocol: 'tcp', ports: '80' },
  { protocol: 'tcp', ports: '443' },
  { protocol: 'tcp', ports: '53' },
  { protocol: 'udp', ports: '53' },
] as const
/** Open between machines: control plane, volume transfers, WireGuard of overlays (4787, 4788), VXLAN (4789). */
export const CLUSTER_PORTS = [
  { protocol: 'tcp', ports: '2377' },
  { protocol: 'tcp', ports: '7946' },
  { protocol: 'udp', ports: '4787-4789' },
] as const
/** For networks that a driver creates: outside the default pools of overlays (10/8) and bridges (from 172.17). */
export const PRIVATE_SUBNET = '172.16.0.0/20'

export type PowerAction = Exclude<MachineAction, 'remove'>
export interface CloudMachine extends Omit<ProvidedMachine, 'options'> {
  /** Reported where the driver chooses among several default sizes. */
  readonly size?: string
}
export interface CloudResource extends TaggedResource {
  /** Used by all machines, and deleted with the last. */
  readonly isShared?: boolean
}

/** The context of one driver operation: its dependencies, resolved options and abort signal. */
export interface CallContext<Name extends string> extends DriverDeps {
  readonly settings: Settings<Name>
  readonly signal: AbortSignal
}

/** New machines with the same options. */
export interface Request {
  readonly names: readonly string[]
  readonly publicKey: string
  /** Order in spite of what the provider reports of stock, restrictions and quotas. */
  readonly ignoresAvailability: boolean
}

/** What the provider would create for a request. */
export interface Offer {
  readonly size: string
  readonly architecture: Architecture
  /** The image's name, or its id and its operating system. */
  readonly image: string
  readonly price: string | undefined
  readonly warnings: readonly string[]
  /** Flags for other sizes and regions that can be ordered, such as `--size cpx22`; empty if none is known. */
  alternatives(): Promise<string>
}

/** What differs between clouds. cloud-driver.ts has the order of the steps, and the waiting. */
export interface Provider {
  /** The provider's name in messages. */
  readonly title: string
  /** Validates a request as far as the provider's API allows, and returns what would be created. Creates nothing. */
  offer(request: Request): Promise<Offer>
  /** Whether a resource without the tag has the name that this new machine needs. */
  isTaken(name: string): Promise<boolean>
  /** Finds a machine by name, among those that have Shoal's tag. */
  find(name: string): Promise<CloudMachine | undefined>
  /** Creates the machine and the resources that it needs, skipping any that exist. */
  launch(name: string, publicKey: string, offer: Offer): Promise<void>
  power(machine: CloudMachine, action: PowerAction): Promise<void>
  /** Deletes whatever exists of the machine, and the shared resources if no machine is left. */
  remove(name: string): Promise<void>
  listTagged(): Promise<readonly CloudResource[]>
}

/** The MD5 fingerprint, by which Hetzner and DigitalOcean know a key. */
export function fingerprintOf(publicKey: string): string {
  const hash = createHash('md5').update(Buffer.from(publicKey.split(' ')[1] ?? '', 'base64'))
  return hash.digest('hex').replace(/..(?!$)/g, '$&:')
}

/**
 * An idempotency key in the form of a UUID, for one request and its retries. It depends on the time, because providers
 * remember keys: with a fixed one, a removed machine could not be created again.
 */
export function requestIdOf(subject: string, clock: Clock): string {
  const hex = sha256Hex(`${subject} ${clock.nowMs()} ${clock.monotonicMs()}`)
  return hex.replace(/^(.{8})(.{4})(.{3})(.{3})(.{12}).*/, '$1-$2-4$3-8$4-$5')
}
