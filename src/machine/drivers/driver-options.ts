import { ShoalError } from '../../base/errors.ts'
import type { DriverOptions, MachineOrder } from './driver.ts'

export type Settings<Name extends string> = Readonly<Record<Name, string>>

/** A DNS label in lower case: the one form that every provider accepts. */
const MACHINE_NAME = /^[a-z]([a-z0-9-]{0,61}[a-z0-9])?$/
const PUBLIC_KEY = /^((?:ssh|ecdsa|sk)-[\w@.-]+) ([A-Za-z0-9+/]+={0,2})(?: [^\r\n]*)?$/
const CHOICES_SHOWN = 40

/** Fills in the defaults, and rejects options that are not among the keys of `defaults`. */
export function resolveOptions<Name extends string>(
  driver: string,
  defaults: Settings<Name>,
  given: DriverOptions,
): Settings<Name> {
  const unknown = Object.keys(given).find(name => !Object.hasOwn(defaults, name))
  if (unknown === undefined) return { ...defaults, ...given }
  throw badOption(`the driver ${driver} has no option "${unknown}": use ${Object.keys(defaults).join(', ')}`)
}

export function badOption(message: string): ShoalError {
  return new ShoalError('invalid-argument', 'driver-option', message)
}

/** @param what such as `size` */
export function unknownChoice(what: string, value: string, where: string, choices: readonly string[]): ShoalError {
  const sorted = [...choices].sort()
  const more = sorted.length > CHOICES_SHOWN ? ` and ${sorted.length - CHOICES_SHOWN} more` : ''
  const remedy = sorted.length === 0 ? 'choose another --region' : `use ${sorted.slice(0, CHOICES_SHOWN).join(', ')}`
  return badOption(`unknown ${what} "${value}" ${where}: ${remedy}${more}`)
}

export function wholeNumber(option: string, text: string, least: number): number {
  if (/^\d{1,7}$/.test(text) && Number(text) >= least) return Number(text)
  throw badOption(`the option ${option} is "${text}": give a whole number of at least ${least}`)
}

export function checkName(name: string): void {
  if (MACHINE_NAME.test(name)) return
  throw badOption(`"${name}" is no valid machine name: use up to 63 of a-z, 0-9 and "-", beginning with a letter`)
}

/** Validates the order's name and SSH public key, and returns the key without its comment. */
export function checkOrder({ name, sshPublicKey }: MachineOrder): string {
  checkName(name)
  const [, type, data] = PUBLIC_KEY.exec(sshPublicKey.trim()) ?? []
  if (type !== undefined && data !== undefined) return `${type} ${data}`
  throw badOption('the SSH key is not a public key: give one line such as that of ~/.ssh/id_ed25519.pub')
}
