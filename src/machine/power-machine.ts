import { labelNode, NODE_LIMIT_MS, connectToManager, repointCluster } from './cluster.ts'
import { awaitBoot, targetOf } from './create-machines.ts'
import { openDriver, SSH_DRIVER } from './drivers/driver-table.ts'
import { KnownMachines, loginOf, type KnownMachine } from './known-machines.ts'
import { machineProblem, waitFor, type MachineDeps } from './machine-deps.ts'
import { Logins, SshHost } from './ssh/ssh-host.ts'
import { forgetHostKey } from './ssh/ssh-config.ts'
import { describeTarget, parseSshTarget } from './ssh/ssh-target.ts'
import { startDaemon } from './steps/install.ts'

/** Prints an id of the current boot. Includes systemd's start time, as a system container has its host's boot id. */
const BOOT_ID = 'cat /proc/sys/kernel/random/boot_id; systemctl show -p UserspaceTimestampMonotonic'

/** Starts, stops or powers off a machine through its provider. */
export async function powerMachine(
  machine: KnownMachine,
  action: 'start' | 'stop' | 'kill',
  deps: MachineDeps,
): Promise<void> {
  const { Name, Driver, Options = {} } = machine
  if (Driver === SSH_DRIVER)
    throw machineProblem(
      `${Name}: no driver created it, so Shoal cannot switch it on again. Use its provider's console, or ` +
        `"shoal machine ssh ${Name} poweroff"`,
    )
  const driver = await openDriver(Driver, deps)
  const found = await driver.find(Name, Options, deps.signal)
  if (found === undefined)
    throw machineProblem(`${Name}: ${Driver} has no such machine. Run "shoal machine rm -f ${Name}"`)
  await driver.act(found, action, deps.signal)
  if (action !== 'start') return
  const target = targetOf((await driver.find(Name, Options, deps.signal)) ?? found)
  const hasNewAddress = target.host !== parseSshTarget(machine.SSH).host
  if (hasNewAddress) await forgetHostKey(target, deps)
  await using logins = new Logins(deps)
  await startDaemon(await awaitBoot(hasNewAddress ? target : parseSshTarget(machine.SSH), logins, deps), deps)
  if (hasNewAddress) await recordNewAddress({ ...machine, SSH: describeTarget(target) }, deps)
}

/** Some providers give a machine another public address at each start. */
async function recordNewAddress(machine: KnownMachine, deps: MachineDeps): Promise<void> {
  const known = new KnownMachines(deps.environment)
  const { Name, SSH, Cluster, NodeID } = machine
  await known.save(machine)
  deps.report(Name, 'start', `its address is now ${SSH}`)
  if (Cluster === undefined || NodeID === undefined) return
  await repointCluster(Cluster, known)
  await using manager = await connectToManager(Cluster, known.membersOf(Cluster), deps)
  await labelNode(manager.api(), NodeID, machine, deps)
}

/** Reboots the machine, and waits for its daemon. */
export async function restartMachine(machine: KnownMachine, deps: MachineDeps): Promise<void> {
  const target = loginOf(machine)
  await using before = await SshHost.open(target, deps)
  // Delay the reboot by a second, so that the command returns before the SSH connection drops.
  const bootId = await before.run(
    `${BOOT_ID}; systemd-run -q --on-active=1 --timer-property=AccuracySec=1ms systemctl reboot`,
  )
  await waitFor(`${machine.Name} to boot`, 3 * NODE_LIMIT_MS, deps, async () => {
    await using host = await SshHost.open(target, deps, { isBatch: true })
    if ((await host.run(BOOT_ID)) === bootId) return undefined
    await startDaemon(host, deps)
    return true
  })
}
