import { existsSync, readFileSync } from 'node:fs'
import { checkCluster, type AddOptions } from './add-machines.ts'
import { openDriver } from './drivers/driver-table.ts'
import type { DriverOptions, MachineDriver, MachineOrder, Quote } from './drivers/driver.ts'
import { KnownMachines, type KnownMachine } from './known-machines.ts'
import { machineProblem, throwIfProblems, type MachineDeps } from './machine-deps.ts'
import { runTool } from './ssh/run-tool.ts'
import { sshSettings } from './ssh/ssh-config.ts'
import { onlyCluster } from './steps/find-cluster.ts'
import type { Role } from './steps/join.ts'
import type { Packages } from './steps/packages.ts'

/** A host name that every provider accepts. */
const NAME = /^[a-z][a-z0-9-]{0,61}[a-z0-9]$/
/** Options that decide which private network a machine is in. */
const LOCATION_OPTIONS = ['region', 'subnet', 'network', 'project', 'subscription']
/** Options that may differ when a known machine has to be created again. */
const OVERRIDABLE_OPTIONS = ['size', 'image', 'disk', 'user', 'availability']
const APT_SYSTEMS = /debian|ubuntu/i
const DNF_SYSTEMS = /alma|rocky|centos|rhel|red ?hat|fedora|al2023|amzn|oracle/i

export interface OrderOptions extends AddOptions {
  readonly driver: string
  readonly options: DriverOptions
  /** `--ssh-key` */
  readonly keyFile: string | undefined
  readonly role: Role | undefined
  readonly packages: Packages
}

/** Validated requests for machines, each with the provider's quote. */
export interface Orders {
  readonly driverName: string
  readonly driver: MachineDriver
  readonly quoted: readonly (readonly [MachineOrder, Quote])[]
}

/**
 * Runs every check that is possible before a machine is billed, and reports the quotes. Creates nothing.
 * @throws ShoalError `machine-problems`, and the driver's errors
 */
export async function prepareOrders(
  names: readonly string[],
  request: OrderOptions,
  deps: MachineDeps,
): Promise<Orders> {
  const { driver: driverName } = request
  const known = new KnownMachines(deps.environment)
  throwIfProblems(names.flatMap(name => nameProblem(name, driverName, known)))
  const driver = await openDriver(driverName, deps)
  const { key: sshPublicKey, warning } = await choosePublicKey(request.keyFile, deps)
  const orders = names.map(name => ({ name, sshPublicKey, options: optionsOf(name, request, known) }))
  const quotes = await driver.check(orders, deps.signal)
  const quoted = orders.map((order, at) => [order, quotes[at] ?? { description: '' }] as const)
  for (const [{ name }, { description, price, warnings = [] }] of quoted)
    for (const text of [`${description}${price === undefined ? '' : `, ${price}`}`, ...warnings])
      deps.report(name, 'order', text)
  if (warning !== undefined) deps.report(names[0] ?? '', 'order', warning)
  // A quote has a `system` (image and architecture) only if the machine does not exist yet.
  const systems = quotes.flatMap(({ system }) => system ?? [])
  // Check the cluster only if all machines are new: existing ones may be its managers, and may be stopped.
  if (systems.length === names.length) await checkCluster(names, request.role, request, deps)
  for (const system of systems) await checkPackage(system, request.packages)
  return { driverName, driver, quoted }
}

/**
 * The driver options of a machine. A known machine keeps its stored ones, except for OVERRIDABLE_OPTIONS. Without
 * `--region`, a new one defaults to the location of a cluster member with the same driver.
 */
function optionsOf(
  name: string,
  { driver, options, clusterName, isAlone }: OrderOptions,
  known: KnownMachines,
): DriverOptions {
  const stored = known.find(name)?.Options
  if (stored !== undefined) return { ...stored, ...pick(options, OVERRIDABLE_OPTIONS) }
  if (isAlone === true || options.region !== undefined) return options
  const isPeer = ({ Driver }: KnownMachine): boolean => Driver === driver
  const peer = known.membersOf(clusterName ?? onlyCluster(known)).find(isPeer)
  return { ...pick(peer?.Options ?? {}, LOCATION_OPTIONS), ...options }
}

function pick(options: DriverOptions, names: readonly string[]): DriverOptions {
  return Object.fromEntries(Object.entries(options).filter(([name]) => names.includes(name)))
}

/** Checks that there is a package for the image. If its name reveals no distribution, either deb or rpm passes. */
async function checkPackage({ architecture, image }: NonNullable<Quote['system']>, packages: Packages): Promise<void> {
  if (DNF_SYSTEMS.test(image)) await packages.check(architecture, 'dnf')
  else
    await packages.check(architecture).catch(async (error: unknown) => {
      if (APT_SYSTEMS.test(image)) throw error
      await packages.check(architecture, 'dnf').catch(() => Promise.reject(error as Error))
    })
}

function nameProblem(name: string, driver: string, known: KnownMachines): readonly string[] {
  if (!NAME.test(name)) return [`"${name}" cannot name a machine: use lower-case letters, digits and hyphens`]
  const isTaken = known.isTaken(name, 'ShoalMachine') || (known.find(name)?.Driver ?? driver) !== driver
  return isTaken ? [`${name}: a context or a machine of another driver has this name. Choose another`] : []
}

/**
 * Chooses the SSH key for new machines: `file`, else the agent's first key, else the first that ssh would offer. A key
 * that ssh does not offer only causes a warning, since a `Host` or `Match` section may add it for the new address.
 */
async function choosePublicKey(
  file: string | undefined,
  deps: MachineDeps,
): Promise<{ readonly key: string; readonly warning?: string }> {
  const read = (path: string): string => (existsSync(path) ? readFileSync(path, 'utf8') : '')
  const offered = keysIn([
    (await runTool(['ssh-add', '-L'], deps)).stdout,
    ...(await sshSettings('identityfile', { host: 'new-machine' }, deps)).map(path => read(`${path}.pub`)),
  ])
  const [key] = file === undefined ? offered : keysIn([read(`${file}.pub`), read(file)])
  if (key === undefined)
    throw machineProblem(
      file === undefined
        ? 'there is no SSH key to put on the machines. Make one with "ssh-keygen -t ed25519", or name it with --ssh-key'
        : `--ssh-key: ${file} is not a public key of OpenSSH`,
    )
  if (offered.includes(key)) return { key }
  return {
    key,
    warning: `ssh does not offer this key by default, and needs it to log in: ssh-add ${file?.replace(/\.pub$/, '')}`,
  }
}

function keysIn(texts: readonly string[]): string[] {
  return texts.flatMap(text => text.match(/^(?:ssh|ecdsa|sk)-\S+ [A-Za-z0-9+/=]+/gm) ?? [])
}
