import type { Answer, Path } from '../api/engine/answers.ts'
import { abortable } from '../base/async/abort.ts'
import { messageOf } from '../base/errors.ts'
import { openDriver, SSH_DRIVER } from './drivers/driver-table.ts'
import { loginOf, type KnownMachine } from './known-machines.ts'
import type { MachineDeps } from './machine-deps.ts'
import { SshHost } from './ssh/ssh-host.ts'
import { clockOffset } from './steps/clock.ts'
import { installedVersion } from './steps/host-facts.ts'

export interface MachineStatus {
  /** The state names of docker-machine, which scripts depend on. */
  readonly State: 'Running' | 'Starting' | 'Stopping' | 'Stopped' | 'Timeout' | 'Error'
  /** `leader`, `manager`, `worker`, or the state of its membership. */
  readonly Role: string
  readonly Version: string
  /** How far the host's clock is ahead of this computer's, such as `+12 ms`. */
  readonly Clock: string
  readonly Error: string
}

const UNKNOWN = { Role: '', Version: '', Clock: '', Error: '' }
const PROVIDER_STATES = { starting: 'Starting', stopping: 'Stopping', stopped: 'Stopped' } as const

/** Asks the machine, and its provider if there is one. Never throws for a machine that does not answer. */
export async function machineStatus(machine: KnownMachine, limitMs: number, deps: MachineDeps): Promise<MachineStatus> {
  const limit = new AbortController()
  const timer = deps.clock.after(limitMs, () => limit.abort(new Error(`no answer within ${limitMs / 1000} s`)))
  const signal = AbortSignal.any([deps.signal, limit.signal])
  try {
    return (await askProvider(machine, { ...deps, signal })) ?? (await askHost(machine, { ...deps, signal }))
  } catch (error) {
    deps.signal.throwIfAborted()
    const State = limit.signal.aborted ? 'Timeout' : 'Error'
    return { ...UNKNOWN, State, Error: messageOf(error).split('\n')[0] ?? '' }
  } finally {
    timer.cancel()
  }
}

/** The provider's view of the machine. Undefined if it is running or the query fails, as without credentials. */
async function askProvider(
  { Name, Driver, Options = {} }: KnownMachine,
  deps: MachineDeps,
): Promise<MachineStatus | undefined> {
  if (Driver === SSH_DRIVER) return undefined
  const found = await openDriver(Driver, deps)
    .then(async driver => (await driver.find(Name, Options, deps.signal))?.state ?? 'missing')
    .catch(() => 'running' as const)
  if (found === 'missing') return { ...UNKNOWN, State: 'Error', Error: `${Driver} has no such machine` }
  return found === 'running' ? undefined : { ...UNKNOWN, State: PROVIDER_STATES[found] }
}

async function askHost(machine: KnownMachine, deps: MachineDeps): Promise<MachineStatus> {
  await using host = await SshHost.open(loginOf(machine), deps, { isBatch: true })
  const aheadMs = Math.round((await clockOffset(host, deps)).aheadMs)
  const offset = Math.abs(aheadMs) < 1000 ? `${aheadMs} ms` : `${Math.round(aheadMs / 1000)} s`
  const Clock = aheadMs < 0 ? offset : `+${offset}`
  const get = async <P extends string>(path: Path<'GET', P>): Promise<Answer<'GET', P>> =>
    abortable(host.api().get<P>(path), deps.signal)
  const { Swarm } = await get('/info')
  const Version = await installedVersion(host)
  const { LocalNodeState, ControlAvailable, NodeID = '', Error = '' } = Swarm ?? {}
  const node = ControlAvailable === true && Error === '' ? await get(`/nodes/${NodeID}`) : {}
  const role = node.ManagerStatus?.Leader === true ? 'leader' : ControlAvailable === true ? 'manager' : 'worker'
  return { State: 'Running', Role: LocalNodeState === 'active' ? role : (LocalNodeState ?? ''), Version, Clock, Error }
}
