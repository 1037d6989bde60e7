import { ShoalError } from '../../base/errors.ts'
import type { DriverParts, MachineDriver } from './driver.ts'

/** The pseudo-driver of existing hosts. It creates nothing, so it has no entry in DRIVERS. */
export const SSH_DRIVER = 'ssh'

/** A driver's code is loaded when it is used. */
const DRIVERS: Readonly<Record<string, (parts: DriverParts) => Promise<MachineDriver>>> = {
  local: async parts => (await import('./local/local.ts')).openLocal(parts),
  hetzner: async parts => (await import('./hetzner/hetzner.ts')).openHetzner(parts),
  digitalocean: async parts => (await import('./digitalocean/digitalocean.ts')).openDigitalOcean(parts),
  aws: async parts => (await import('./aws/aws.ts')).openAws(parts),
  google: async parts => (await import('./google/google.ts')).openGoogle(parts),
  azure: async parts => (await import('./azure/azure.ts')).openAzure(parts),
}

export const DRIVER_NAMES: readonly string[] = [SSH_DRIVER, ...Object.keys(DRIVERS)]

/** @throws ShoalError `unknown-driver` */
export async function openDriver(name: string, parts: DriverParts): Promise<MachineDriver> {
  const open = Object.hasOwn(DRIVERS, name) ? DRIVERS[name] : undefined
  if (open !== undefined) return open(parts)
  throw new ShoalError('invalid-argument', 'unknown-driver', `unknown driver "${name}": use ${DRIVER_NAMES.join(', ')}`)
}
