import { hasCode, messageOf } from '../base/errors.ts'
import { Mutex } from '../base/async/mutex.ts'
import type { NewMachine } from './add-machines.ts'
import type { ProvidedMachine } from './drivers/driver.ts'
import { KnownMachines } from './known-machines.ts'
import { machineProblem, onAll, waitFor, type MachineDeps } from './machine-deps.ts'
import type { Orders } from './order-machines.ts'
import { HostKeyChangedError, type Logins, type SshHost } from './ssh/ssh-host.ts'
import { forgetHostKey } from './ssh/ssh-config.ts'
import { describeTarget, type SshTarget } from './ssh/ssh-target.ts'

const BOOT_LIMIT_MS = 600_000

/** Creates the machines that do not exist yet, and logs in to all. */
export async function createMachines(
  { driverName: Driver, driver, quoted }: Orders,
  logins: Logins,
  deps: MachineDeps,
): Promise<readonly NewMachine[]> {
  const { signal, report } = deps
  const known = new KnownMachines(deps.environment)
  const knownHostsLock = new Mutex()
  return onAll(quoted, async ([order, { price, system }]) => {
    const { name } = order
    const before = known.find(name)
    // A quote has a `system` (image and architecture) only if the machine does not exist yet.
    const isNew = system !== undefined
    const machine = await driver.create(order, signal).catch((error: unknown) => {
      throw machineProblem(`${name}: ${messageOf(error)}`)
    })
    const target = targetOf(machine)
    const Options = isNew ? machine.options : (before?.Options ?? machine.options)
    const origin = { Driver, Options, ...(price !== undefined && { Price: price }) }
    // Record the machine immediately, so that `rm` can delete the billed machine even if a later step fails.
    await known.save({ ...before, Name: name, SSH: describeTarget(target), ...origin })
    if ((isNew || before === undefined) && (await knownHostsLock.run(async () => forgetHostKey(target, deps))))
      report(name, 'create', `removed the host key of an earlier machine at ${target.host} from known_hosts`)
    report(name, 'create', target.host)
    return { origin, privateAddress: machine.privateAddress, host: await awaitBoot(target, logins, deps) }
  })
}

/** After a failure, a message that lists the machines that are billed but in no cluster. Empty if there are none. */
export function describeBilled({ driverName, quoted }: Orders, { environment, signal }: MachineDeps): string {
  if (driverName === 'local') return ''
  const known = new KnownMachines(environment)
  const names = quoted.map(([{ name }]) => name)
  const unjoined = names.filter(name => known.find(name) !== undefined && known.find(name)?.NodeID === undefined)
  const [order] = quoted.find(([{ name }]) => known.find(name) === undefined) ?? []
  const region = order?.options.region === undefined ? '' : ` --region ${order.options.region}`
  return [
    unjoined.length > 0 &&
      `Billed at ${driverName}, and in no cluster: ${unjoined.join(', ')}. To delete: ` +
        `shoal machine rm ${unjoined.join(' ')}`,
    // After an interrupt, the driver cannot check what it has created.
    signal.aborted &&
      order !== undefined &&
      `More may have been created: shoal machine ls --left-over --driver ${driverName}${region}`,
  ]
    .filter(line => line !== false)
    .join('\n')
}

export function targetOf({ address = '', sshUser }: ProvidedMachine): SshTarget {
  return { host: address, user: sshUser }
}

/** Logs in once the machine has booted, and cloud-init has set its name. */
export async function awaitBoot(target: SshTarget, logins: Logins, deps: MachineDeps): Promise<SshHost> {
  const outcome = await waitFor(`SSH on ${target.host}`, BOOT_LIMIT_MS, deps, async () => {
    try {
      // `isNew` accepts an unknown host key; `isBatch` disables password prompts.
      return await logins.open(target, { isNew: true, isBatch: true })
    } catch (error) {
      if (hasCode(error, 'program-missing') || error instanceof HostKeyChangedError) return error as Error
      throw error
    }
  })
  if (outcome instanceof Error) throw outcome
  await outcome.run('! command -v cloud-init >/dev/null || cloud-init status --wait >/dev/null || true')
  return outcome
}
