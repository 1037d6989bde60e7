import { messageOf } from '../../base/errors.ts'
import { checkPayload } from './payload-template.ts'
import { invalidSpec, validatePlainName } from './validate-annotations.ts'
import type { ConfigSpec, SecretSpec } from '../generated/specs.ts'

export const SECRET_BYTES_MAX = 500 * 1024
export const CONFIG_BYTES_MAX = 1000 * 1024

/** @throws ShoalError `invalid-spec`: name, size 1..511999 bytes or 0 with a driver, a template that always fails */
export function validateSecretSpec(spec: SecretSpec): void {
  validatePlainName(spec.annotations)
  if (spec.driver === undefined) checkSecretSize(spec.data)
  else if (spec.driver.name === '') throw invalidSpec('secret driver must have a name')
  else if (spec.data.length > 0) throw invalidSpec('when using secret driver secret data must be empty')
  validateTemplating(spec)
}

/** @throws ShoalError `invalid-spec` */
export function checkSecretSize(data: Uint8Array): void {
  if (data.length < 1 || data.length >= SECRET_BYTES_MAX)
    throw invalidSpec(`secret data must be larger than 0 and less than ${SECRET_BYTES_MAX} bytes`)
}

/** @throws ShoalError `invalid-spec`: name, size 1..1023999 bytes, a template that always fails */
export function validateConfigSpec(spec: ConfigSpec): void {
  validatePlainName(spec.annotations)
  if (spec.data.length < 1 || spec.data.length >= CONFIG_BYTES_MAX) {
    throw invalidSpec(`config data must be larger than 0 and less than ${CONFIG_BYTES_MAX} bytes`)
  }
  validateTemplating(spec)
}

function validateTemplating(spec: SecretSpec | ConfigSpec): void {
  const driver = spec.templating?.name ?? ''
  if (driver === '') return
  if (driver !== 'golang') throw invalidSpec('unrecognized template type')
  try {
    checkPayload(spec)
  } catch (error) {
    throw invalidSpec(messageOf(error))
  }
}
