import { ShoalError } from '../../base/errors.ts'
import type { DriverDeps, MachineDriver } from './driver.ts'

/** The pseudo-driver of existing hosts. It creates nothing, so it has no entry in DRIVERS. */
export const SSH_DRIVER = 'ssh'

/** A driver's code is loaded when it is used. */
const DRIVERS: Readonly<Record<string, (deps: DriverDeps) => Promise<MachineDriver>>> = {
  local: async deps => (await import('./local/local.ts')).openLocal(deps),
  hetzner: async deps => (await import('./hetzner/hetzner.ts')).openHetzner(deps),
  digitalocean: async deps => (await import('./digitalocean/digitalocean.ts')).openDigitalOcean(deps),
  aws: async deps => (await import('./aws/aws.ts')).openAws(deps),
  google: async deps => (await import('./google/google.ts')).openGoogle(deps),
  azure: async deps => (await import('./azure/azure.ts')).openAzure(deps),
}

export const DRIVER_NAMES: readonly string[] = [SSH_DRIVER, ...Object.keys(DRIVERS)]

/** @throws ShoalError `unknown-driver` */
export async function openDriver(name: string, deps: DriverDeps): Promise<MachineDriver> {
  const open = Object.hasOwn(DRIVERS, name) ? DRIVERS[name] : undefined
  if (open !== undefined) return open(deps)
  throw new ShoalError('invalid-argument', 'unknown-driver', `unknown driver "${name}": use ${DRIVER_NAMES.join(', ')}`)
}
