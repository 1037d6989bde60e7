import { Mutex } from '../../../base/async/mutex.ts'
import type { ErrorCode } from '../../../base/error-code.ts'
import { hasCode, messageOf, ShoalError } from '../../../base/errors.ts'
import { badOption, checkName, checkOrder, resolveOptions, type Settings } from '../driver-options.ts'
import type {
  DriverDeps,
  DriverOptions,
  MachineAction,
  MachineDriver,
  MachineOrder,
  ProvidedMachine,
  Quote,
  TaggedResource,
} from '../driver.ts'
import { waitFor } from '../wait-for.ts'
import { nameTaken } from './provider-errors.ts'
import type { CallContext, CloudMachine, Offer, PowerAction, Provider } from './provider.ts'

/** Error codes that mean the machine was not created. After other errors it may exist, and the next run resumes. */
const NOT_CREATED_CODES: readonly ErrorCode[] = [
  'provider-quota',
  'provider-capacity',
  'provider-refused',
  'provider-credentials',
  'provider-not-found',
]
/** Option values are restricted because they become parts of URLs. */
const OPTION_VALUE = /^\w[\w.:/-]*$/

const BILLED_KINDS = ['server', 'disk', 'address']

export interface Cloud<Name extends string> {
  readonly name: string
  /** All options of the driver, with their defaults. An empty string means that the option has no default. */
  readonly defaults: Settings<Name>
  connect(call: CallContext<Name>): Provider
}

/** The steps that all clouds have in common. */
export class CloudDriver<Name extends string> implements MachineDriver {
  readonly #cloud: Cloud<Name>
  readonly #deps: DriverDeps
  /** Serializes launches, because each may create the shared resources, and a failed one may delete them. */
  readonly #launches = new Mutex()
  /** What `check` found for orders that are yet to be launched. */
  readonly #offers = new WeakMap<MachineOrder, Offer>()
  /** Maps a refused offer to the machine that was refused, so that the other machines with that offer fail fast. */
  readonly #refused = new WeakMap<Offer, string>()

  constructor(cloud: Cloud<Name>, deps: DriverDeps) {
    this.#cloud = cloud
    this.#deps = deps
  }

  async check(orders: readonly MachineOrder[], signal: AbortSignal): Promise<readonly Quote[]> {
    const quotes = new Map<MachineOrder, Quote>()
    // Request offers only for machines that do not exist yet: the size of an existing one may be sold out or retired by
    // now.
    const requests = new Map<string, [MachineOrder, ...MachineOrder[]]>()
    for (const order of orders) {
      const key = JSON.stringify([checkOrder(order), order.options])
      if ((await this.#lookUp(order, signal)) === undefined) requests.set(key, [order, ...(requests.get(key) ?? [])])
    }
    for (const identicalOrders of requests.values()) {
      const offer = await this.#offer(identicalOrders, signal)
      const { size, image, architecture, price, warnings } = offer
      const description =
        `${size} with ${image} in ` + `${optionsOf(this.#contextOf(identicalOrders[0].options, signal)).region}`
      for (const order of identicalOrders) {
        this.#offers.set(order, offer)
        quotes.set(order, { description, price, warnings, system: { architecture, image } })
      }
    }
    return orders.map(order => quotes.get(order) ?? { description: 'exists already' })
  }

  async create(order: MachineOrder, signal: AbortSignal): Promise<ProvidedMachine> {
    checkOrder(order)
    const call = this.#contextOf(order.options, signal)
    const provider = this.#cloud.connect(call)
    const existing = await this.#launches.run(async () => {
      const found = await this.#lookUp(order, signal)
      if (found === undefined) await this.#launch(provider, order, signal)
      return found
    })
    try {
      const running = existing
        ? power(provider, call, existing, 'start')
        : waitForState(provider, call, order.name, 'running')
      return toProvidedMachine(await running, call)
    } catch (error) {
      throw await this.#errorWithLeftovers(error, order, signal)
    }
  }

  async find(name: string, options: DriverOptions, signal: AbortSignal): Promise<ProvidedMachine | undefined> {
    checkName(name)
    const call = this.#contextOf(options, signal)
    const machine = await this.#cloud.connect(call).find(name)
    return machine && toProvidedMachine(machine, call)
  }

  async act({ name, options }: ProvidedMachine, action: MachineAction, signal: AbortSignal): Promise<void> {
    checkName(name)
    const call = this.#contextOf(options, signal)
    const provider = this.#cloud.connect(call)
    if (action === 'remove')
      return provider.remove(name).catch(async (error: unknown) => {
        throw await this.#errorWithLeftovers(error, { name, options }, signal)
      })
    const machine = await provider.find(name)
    if (machine === undefined) {
      const message = `${this.#cloud.name} has no machine "${name}": check that the credentials are of its account`
      throw new ShoalError('not-found', 'provider-not-found', message)
    }
    await power(provider, call, machine, action)
  }

  async listTagged(options: DriverOptions, signal: AbortSignal): Promise<readonly TaggedResource[]> {
    const resources = await this.#cloud.connect(this.#contextOf(options, signal)).listTagged()
    // Attribute shared resources to a machine that still exists, so that they do not count as leftovers once the
    // machine that they were created for is gone.
    const remainingMachine = resources.find(({ kind }) => kind === 'server')?.machine
    return resources.map(({ kind, id, machine, isShared }) => ({
      kind,
      id,
      machine: isShared === true ? (remainingMachine ?? machine) : machine,
    }))
  }

  async #lookUp(order: MachineOrder, signal: AbortSignal): Promise<CloudMachine | undefined> {
    const provider = this.#cloud.connect(this.#contextOf(order.options, signal))
    return provider.find(order.name).catch(async (error: unknown) => {
      // The region may be unknown. Requesting an offer then throws a better error, which lists the valid regions.
      if (hasCode(error, 'provider-refused')) await this.#offer([order], signal)
      throw error
    })
  }

  async #offer(orders: readonly [MachineOrder, ...MachineOrder[]], signal: AbortSignal): Promise<Offer> {
    const [{ options }] = orders
    const provider = this.#cloud.connect(this.#contextOf(options, signal))
    const names = orders.map(({ name }) => name)
    const ignoresAvailability = options.availability === 'ignore'
    const offer = await provider.offer({ names, publicKey: checkOrder(orders[0]), ignoresAvailability })
    for (const name of names) if (await provider.isTaken(name)) throw nameTaken(provider.title, name)
    return offer
  }

  async #launch(provider: Provider, order: MachineOrder, signal: AbortSignal): Promise<void> {
    const { name } = order
    const offer = this.#offers.get(order) ?? (await this.#offer([order], signal))
    this.#offers.delete(order)
    const earlier = this.#refused.get(offer)
    if (earlier !== undefined)
      throw new ShoalError('failed-precondition', 'provider-refused', `not ordered, since ${earlier} was refused`)
    try {
      await provider.launch(name, checkOrder(order), offer)
    } catch (error) {
      if (!NOT_CREATED_CODES.some(code => hasCode(error, code)))
        throw await this.#errorWithLeftovers(error, order, signal)
      this.#refused.set(offer, name)
      this.#deps.report?.(name, 'create', `${provider.title} refused it; deleting what was created for it`)
      const isRemoved = await provider.remove(name).then(
        () => true,
        () => false,
      )
      const refusal = await withAlternatives(error, offer)
      throw isRemoved ? refusal : await this.#errorWithLeftovers(refusal, order, signal)
    }
  }

  async #errorWithLeftovers(
    error: unknown,
    { name, options }: Pick<MachineOrder, 'name' | 'options'>,
    signal: AbortSignal,
  ): Promise<unknown> {
    if (signal.aborted) return error
    const all = await this.listTagged(options, signal).catch(() => [])
    const { region } = optionsOf(this.#contextOf(options, signal))
    const command = `shoal machine ls --left-over --driver ${this.#cloud.name} --region ${region}`
    const left = all.filter(({ machine }) => machine === name)
    return withLeftOver(error, name, left, command)
  }

  #contextOf(options: DriverOptions, signal: AbortSignal): CallContext<Name> {
    const defaults = { ...this.#cloud.defaults, availability: 'check' } as Settings<Name | 'availability'>
    const settings = resolveOptions(this.#cloud.name, defaults, options)
    for (const [name, value] of Object.entries(options))
      if (!OPTION_VALUE.test(value)) throw badOption(`the option ${name} is "${value}": use letters, digits and _.:/-`)
    if (!['check', 'ignore'].includes(settings.availability))
      throw badOption(`the option availability is "${settings.availability}": use check or ignore`)
    return { ...this.#deps, settings, signal }
  }
}

/** The options that describe the machine and are stored: all non-empty ones except `availability`. */
function optionsOf({ settings }: CallContext<string>): DriverOptions {
  return Object.fromEntries(Object.entries(settings).filter(([name, value]) => value !== '' && name !== 'availability'))
}

function toProvidedMachine({ size, ...machine }: CloudMachine, call: CallContext<string>): ProvidedMachine {
  return { ...machine, options: { ...optionsOf(call), ...(size !== undefined && { size }) } }
}

/** Adds alternative sizes and regions to a capacity error, which can occur even after the check has passed. */
async function withAlternatives(error: unknown, offer: Offer): Promise<unknown> {
  if (!hasCode(error, 'provider-capacity')) return error
  const choices = await offer.alternatives().catch(() => '')
  return withSentence(error, `Use ${choices || 'another --size or --region'}, or try again later`)
}

function withSentence(error: unknown, sentence: string): ShoalError {
  const message = `${messageOf(error).replace(/\.$/, '')}. ${sentence}`
  return error instanceof ShoalError
    ? new ShoalError(error.kind, error.code, message, { cause: error })
    : new ShoalError('unknown', 'provider-refused', message, { cause: error })
}

/**
 * Adds to an error what remains of a machine at its provider.
 * @param left empty also when the provider could not be asked, or its lists lag behind
 * @param command lists what is left
 */
function withLeftOver(error: unknown, name: string, left: readonly TaggedResource[], command: string): ShoalError {
  if (left.length === 0) return withSentence(error, `Parts of ${name} may exist and be billed: "${command}" lists them`)
  const lines = left.map(({ kind, id }) => `\n  ${kind} ${id}${BILLED_KINDS.includes(kind) ? ' (billed)' : ''}`)
  const remedy = `Run the same command again, or delete them in the provider's console; "${command}" lists them`
  return withSentence(error, `These parts of ${name} are still there:${lines.join('')}\n${remedy}`)
}

export async function power(
  provider: Provider,
  call: CallContext<string>,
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
      // If the first attempt worked but its response was lost, the retry is refused. Check the state before failing.
      if ((await provider.find(name))?.state !== target) throw error
    }
  }
  return waitForState(provider, call, name, target)
}

function waitForState(
  provider: Provider,
  call: CallContext<string>,
  name: string,
  state: 'running' | 'stopped',
): Promise<CloudMachine> {
  return waitFor(`${name} to be ${state}`, call, async () => {
    const machine = await provider.find(name)
    const hasAddresses = machine?.address !== undefined && machine.privateAddress !== undefined
    return machine?.state === state && (state === 'stopped' || hasAddresses) && machine
  })
}
