import type { Clock } from '../../base/clock.ts'

/** Driver options such as `region`, `size` and `image`. They are persisted, so they must never hold credentials. */
export type DriverOptions = Readonly<Record<string, string>>

export interface MachineOrder {
  /** The machine's name, which is also its host name. */
  readonly name: string
  /** One line of `authorized_keys`. */
  readonly sshPublicKey: string
  readonly options: DriverOptions
}

export type Architecture = 'amd64' | 'arm64'

/** What an order would create. */
export interface Quote {
  /** Such as `cx23 with debian-13 in nbg1`. */
  readonly description: string
  /** Such as `0.006 EUR/h`; absent: the provider does not say. */
  readonly price?: string | undefined
  /** What the new machine would run. Absent if the machine exists already, so that nothing is ordered. */
  readonly system?: { readonly architecture: Architecture; readonly image: string }
  /** Warnings for the user, for example that the size is deprecated. */
  readonly warnings?: readonly string[]
}

/** A machine as its provider reports it. */
export interface ProvidedMachine {
  readonly name: string
  readonly id: string
  readonly state: 'starting' | 'running' | 'stopping' | 'stopped'
  /** The address for SSH; absent until the provider assigns one. */
  readonly address?: string
  /** In the provider's private network, if it is in one. */
  readonly privateAddress?: string
  /** Root, or a user with sudo without a password. */
  readonly sshUser: string
  /** The options of the machine's order, with all defaults filled in. Pass them to `find()` to locate it again. */
  readonly options: DriverOptions
}

/** Something at the provider that carries Shoal's tag, and may cost money. */
export interface TaggedResource {
  /** Such as `server`, `disk`, `address`. */
  readonly kind: string
  readonly id: string
  /** Name of the machine that it was created for. */
  readonly machine: string
}

export type MachineAction = 'start' | 'stop' | 'kill' | 'remove'

/** Creates hosts that accept an SSH login. All later steps are the same for every driver. */
export interface MachineDriver {
  /** Asks whether all of the orders can be filled together, and changes nothing. Returns a quote for each. */
  check(orders: readonly MachineOrder[], signal: AbortSignal): Promise<readonly Quote[]>
  /** Resolves when the machine runs and has an address. Idempotent: the same order twice gives the same machine. */
  create(order: MachineOrder, signal: AbortSignal): Promise<ProvidedMachine>
  find(name: string, options: DriverOptions, signal: AbortSignal): Promise<ProvidedMachine | undefined>
  /** Resolves when the action has completed. `remove` also deletes the resources created with the machine. */
  act(machine: ProvidedMachine, action: MachineAction, signal: AbortSignal): Promise<void>
  listTagged(options: DriverOptions, signal: AbortSignal): Promise<readonly TaggedResource[]>
}

export interface DriverDeps {
  /** The environment variables, which are the only source of credentials. */
  readonly environment: Readonly<Record<string, string | undefined>>
  readonly clock: Clock
  /** Tells the user why a call is taking long. */
  readonly report?: (machine: string, step: string, text: string) => void
}
