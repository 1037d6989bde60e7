import { ShoalError } from '../../../base/errors.ts'
import { waitFor } from '../wait-for.ts'
import type { Call, CloudMachine, PowerAction, Provider } from './provider.ts'

export async function power(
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
      // If the first attempt worked but its response was lost, the retry is refused. Check the state before failing.
      if ((await provider.find(name))?.state !== target) throw error
    }
  }
  return waitForState(provider, call, name, target)
}

export function waitForState(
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
