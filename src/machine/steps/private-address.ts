import { poll } from '../../base/async/poll.ts'
import { machineProblem, type MachineDeps } from '../machine-parts.ts'
import type { SshHost } from '../ssh/ssh-host.ts'
import { readFacts, type HostFacts } from './host-facts.ts'

const PRIVATE_ADDRESS_TIMEOUT_MS = 120_000
const POLL_MS = 2000

/**
 * Waits until the machine has its provider's private address. Hetzner attaches the network separately from the boot,
 * sometimes late or never. The public address is no substitute, since the driver's firewall closes the cluster's ports
 * there.
 * @returns the host's facts, including the address
 * @throws ShoalError `machine-problems`
 */
export async function awaitPrivateAddress(
  host: SshHost,
  address: string,
  { clock, signal, report }: Omit<MachineDeps, 'environment'>,
): Promise<HostFacts> {
  const { hostname } = host
  report(hostname, 'reach', `waiting for its private address ${address}`)
  const probe = async (): Promise<HostFacts | false> => {
    const facts = await readFacts(host)
    return facts.addresses.includes(address) && facts
  }
  const facts = await poll(probe, { clock, signal, intervalMs: POLL_MS, timeoutMs: PRIVATE_ADDRESS_TIMEOUT_MS })
  if (facts !== undefined) return facts
  throw machineProblem(
    `${hostname}: its provider gave it the private address ${address}, but no interface has that after ` +
      `${PRIVATE_ADDRESS_TIMEOUT_MS / 1000} s. Run "shoal machine stop ${hostname}": the next start attaches the network again`,
  )
}
