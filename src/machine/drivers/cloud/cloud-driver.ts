import { hasCode, ShoalError } from '../../../base/errors.ts'
import { Mutex } from '../../../base/mutex.ts'
import { badOption, checkName, checkOrder, resolveOptions, type Settings } from '../driver-options.ts'
import type {
  DriverOptions,
  DriverParts,
  MachineAction,
  MachineDriver,
  MachineOrder,
  ProvidedMachine,
  Quote,
  TaggedResource,
} from '../driver.ts'
import { waitFor } from '../wait-for.ts'
import type { Call, CloudMachine, PowerAction, Provider } from './provider.ts'

/** Values become parts of URLs. */
const OPTION_VALUE = /^\w[\w.:/-]*$/

export interface Cloud<Name extends string> {
  readonly name: string
  /** An empty default stands for none. */
  readonly defaults: Settings<Name>
  connect(call: Call<Name>): Provider
}

/** The steps that all clouds have in common. */
export class CloudDriver<Name extends string> implements MachineDriver {
  readonly #cloud: Cloud<Name>
  readonly #parts: DriverParts
  /** Launches take turns: they create the shared resources, and one that fails deletes them. */
  readonly #launches = new Mutex()

  constructor(cloud: Cloud<Name>, parts: DriverParts) {
    this.#cloud = cloud
    this.#parts = parts
  }

  async check(order: MachineOrder, signal: AbortSignal): Promise<Quote> {
    const publicKey = checkOrder(order)
    return this.#cloud.connect(this.#callOf(order.options, signal)).quote(publicKey)
  }

  async create(order: MachineOrder, signal: AbortSignal): Promise<ProvidedMachine> {
    const publicKey = checkOrder(order)
    const call = this.#callOf(order.options, signal)
    const provider = this.#cloud.connect(call)
    const existing = await this.#launches.run(async () => {
      const found = await provider.find(order.name).catch(async (error: unknown) => {
        // A look-up in an unknown region is refused; the quote names the regions.
        if (hasCode(error, 'provider-refused')) await provider.quote(publicKey)
        throw error
      })
      if (found === undefined) await launch(provider, order.name, publicKey)
      return found
    })
    const machine =
      existing === undefined
        ? await reach(provider, call, order.name, 'running')
        : await power(provider, call, existing, 'start')
    return { ...machine, options: optionsOf(call) }
  }

  async find(name: string, options: DriverOptions, signal: AbortSignal): Promise<ProvidedMachine | undefined> {
    checkName(name)
    const call = this.#callOf(options, signal)
    const machine = await this.#cloud.connect(call).find(name)
    return machine && { ...machine, options: optionsOf(call) }
  }

  async act({ name, options }: ProvidedMachine, action: MachineAction, signal: AbortSignal): Promise<void> {
    checkName(name)
    const call = this.#callOf(options, signal)
    const provider = this.#cloud.connect(call)
    if (action === 'remove') return provider.remove(name)
    const machine = await provider.find(name)
    if (machine === undefined) {
      const message = `${this.#cloud.name} has no machine "${name}": check that the credentials are of its account`
      throw new ShoalError('not-found', 'provider-not-found', message)
    }
    await power(provider, call, machine, action)
  }

  async listTagged(options: DriverOptions, signal: AbortSignal): Promise<readonly TaggedResource[]> {
    const resources = await this.#cloud.connect(this.#callOf(options, signal)).listTagged()
    // A shared resource outlives the machine that it was created for, and is no leftover while another uses it.
    const user = resources.find(({ kind }) => kind === 'server')?.machine
    return resources.map(({ kind, id, machine, isShared }) => ({
      kind,
      id,
      machine: isShared === true ? (user ?? machine) : machine,
    }))
  }

  #callOf(options: DriverOptions, signal: AbortSignal): Call<Name> {
    const settings = resolveOptions(this.#cloud.name, this.#cloud.defaults, options)
    for (const [name, value] of Object.entries(options))
      if (!OPTION_VALUE.test(value)) throw badOption(`the option ${name} is "${value}": use letters, digits and _.:/-`)
    return { ...this.#parts, settings, signal }
  }
}

function optionsOf({ settings }: Call<string>): DriverOptions {
  return Object.fromEntries(Object.entries(settings).filter(([, value]) => value !== ''))
}

async function launch(provider: Provider, name: string, publicKey: string): Promise<void> {
  await provider.quote(publicKey)
  try {
    await provider.launch(name, publicKey)
  } catch (error) {
    // Only after a definite refusal: otherwise the machine may exist, and the next run continues with it.
    // If the cleanup fails too, the refusal is the error to show; `listTagged` finds what is left.
    if (hasCode(error, 'provider-quota') || hasCode(error, 'provider-refused'))
      await provider.remove(name).catch(() => undefined)
    throw error
  }
}

async function power(
  provider: Provider,
  call: Call<string>,
  found: CloudMachine,
  action: PowerAction,
): Promise<CloudMachine> {
  const { name } = found
  const target = action === 'start' ? 'running' : 'stopped'
  // Providers refuse an action during another one. A kill must not wait for a shutdown that hangs.
  const isReady = ({ state }: CloudMachine): boolean =>
    state === 'running' || state === 'stopped' || (state === 'stopping' && action === 'kill')
  const machine = await waitFor(`${name} to finish starting or stopping`, call, async () => {
    const now = await provider.find(name)
    if (now !== undefined) return isReady(now) && now
    throw new ShoalError('not-found', 'provider-not-found', `${name} has just been deleted: create it again`)
  })
  if (machine.state !== target) {
    try {
      await provider.power(machine, action)
    } catch (error) {
      // The retry of an action whose response was lost is refused when the first attempt has worked.
      if ((await provider.find(name))?.state !== target) throw error
    }
  }
  return reach(provider, call, name, target)
}

function reach(
  provider: Provider,
  call: Call<string>,
  name: string,
  state: 'running' | 'stopped',
): Promise<CloudMachine> {
  return waitFor(`${name} to be ${state}`, call, async () => {
    const machine = await provider.find(name)
    const hasAddresses = machine?.address !== undefined && machine.privateAddress !== undefined
    return machine?.state === state && (state === 'stopped' || hasAddresses) && machine
  })
}
