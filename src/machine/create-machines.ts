import { existsSync, readFileSync } from 'node:fs'
import { hasCode } from '../base/errors.ts'
import { Mutex } from '../base/mutex.ts'
import type { NewMachine } from './add-machines.ts'
import { openDriver } from './drivers/driver-table.ts'
import type { DriverOptions, ProvidedMachine } from './drivers/driver.ts'
import { KnownMachines } from './known-machines.ts'
import { machineProblem, onAll, refuse, waitFor, type MachineParts } from './machine-parts.ts'
import type { Logins } from './ssh/logins.ts'
import { runTool } from './ssh/run-tool.ts'
import { forgetHostKey, sshSettings } from './ssh/ssh-config.ts'
import type { SshHost } from './ssh/ssh-host.ts'
import { describeTarget, type SshTarget } from './ssh/ssh-target.ts'

const BOOT_LIMIT_MS = 600_000
/** A host name that every provider accepts. */
const NAME = /^[a-z][a-z0-9-]{0,61}[a-z0-9]$/

export interface CreateOptions {
  readonly driver: string
  readonly options: DriverOptions
  /** `--ssh-key` */
  readonly keyFile: string | undefined
  readonly isCheck: boolean
}

/** Creates the machines that do not exist yet, and logs in to all. With `isCheck` it only reports the quotes. */
export async function createMachines(
  names: readonly string[],
  { driver: Driver, options, keyFile, isCheck }: CreateOptions,
  logins: Logins,
  parts: MachineParts,
): Promise<readonly NewMachine[]> {
  const { signal, report } = parts
  const known = new KnownMachines(parts.environment)
  refuse(names.flatMap(name => nameProblem(name, Driver, known)))
  const [driver, sshPublicKey] = [await openDriver(Driver, parts), await publicKey(keyFile, parts)]
  const orders = await onAll(names, async name => {
    const order = { name, sshPublicKey, options: known.find(name)?.Options ?? options }
    const { description, price } = await driver.check(order, signal)
    report(name, 'order', `${description}${price === undefined ? '' : `, ${price}`}`)
    return { order, price }
  })
  if (isCheck) return []
  const knownHosts = new Mutex()
  return onAll(orders, async ({ order, price }) => {
    const isKnown = known.find(order.name) !== undefined
    const machine = await driver.create(order, signal)
    const target = targetOf(machine)
    const origin = { Driver, Options: machine.options, ...(price !== undefined && { Price: price }) }
    if (!isKnown && (await knownHosts.run(async () => forgetHostKey(target, parts))))
      report(order.name, 'create', `removed the host key of an earlier machine at ${target.host} from known_hosts`)
    // At once, so that `rm` finds what costs money even if a later step fails.
    await known.save({ ...known.find(order.name), Name: order.name, SSH: describeTarget(target), ...origin })
    report(order.name, 'create', target.host)
    return { origin, privateAddress: machine.privateAddress, host: await awaitBoot(target, logins, parts) }
  })
}

export function targetOf({ address = '', sshUser }: ProvidedMachine): SshTarget {
  return { host: address, user: sshUser }
}

/** Logs in once the machine has booted, and cloud-init has set its name. */
export async function awaitBoot(target: SshTarget, logins: Logins, parts: MachineParts): Promise<SshHost> {
  const outcome = await waitFor(`SSH on ${target.host}`, BOOT_LIMIT_MS, parts, async () => {
    try {
      return await logins.open(target, { isNew: true, isBatch: true })
    } catch (error) {
      if (hasCode(error, 'program-missing') || /host key differs/.test(String(error))) return error as Error
      throw error
    }
  })
  if (outcome instanceof Error) throw outcome
  await outcome.run('! command -v cloud-init >/dev/null || cloud-init status --wait >/dev/null || true')
  return outcome
}

function nameProblem(name: string, driver: string, known: KnownMachines): readonly string[] {
  if (!NAME.test(name)) return [`"${name}" cannot name a machine: use lower-case letters, digits and hyphens`]
  const isTaken = known.isTaken(name, 'ShoalMachine') || (known.find(name)?.Driver ?? driver) !== driver
  return isTaken ? [`${name}: a context or a machine of another driver has this name. Choose another`] : []
}

/** The named key, else the first of the SSH agent, else the first that ssh would offer. */
async function publicKey(file: string | undefined, parts: MachineParts): Promise<string> {
  const read = (path: string): string => (existsSync(path) ? readFileSync(path, 'utf8') : '')
  const texts =
    file === undefined
      ? [
          (await runTool(['ssh-add', '-L'], parts)).stdout,
          ...(await sshSettings('identityfile', { host: 'new-machine' }, parts)).map(path => read(`${path}.pub`)),
        ]
      : [read(`${file}.pub`), read(file)]
  const key = texts.flatMap(text => /^(?:ssh|ecdsa|sk)-\S+ [A-Za-z0-9+/=]+/m.exec(text)?.[0] ?? [])[0]
  if (key !== undefined) return key
  throw machineProblem(
    file === undefined
      ? 'there is no SSH key to put on the machines. Make one with "ssh-keygen -t ed25519", or name it with --ssh-key'
      : `--ssh-key: ${file} is not a public key of OpenSSH`,
  )
}
