import { ShoalError } from '../../../base/errors.ts'
import type { DriverDeps } from '../driver.ts'

type Environment = DriverDeps['environment']

const LOOPBACK = /^(127(\.\d+){3}|\[::1\]|localhost)$/

/** The first of these variables that is set. */
export function readVariable(environment: Environment, ...names: readonly string[]): string | undefined {
  return names.map(name => environment[name]?.trim()).find(value => value !== undefined && value !== '')
}

/** @param source where the user gets the value */
export function readCredential(environment: Environment, names: readonly string[], source: string): string {
  const value = readVariable(environment, ...names)
  if (value === undefined) throw badCredentials(`${names.join(' or ')} is not set: set it to ${source}`)
  if (/\p{Cc}/u.test(value)) throw badCredentials(`${names.join(' or ')} has several lines: set it to ${source}`)
  return value
}

export function badCredentials(message: string): ShoalError {
  return new ShoalError('unauthenticated', 'provider-credentials', message)
}

/**
 * Reads an endpoint from the environment. It is not a driver option, because options are read back from the cluster,
 * which must not be able to redirect credentials.
 */
export function readEndpoint(environment: Environment, names: readonly string[], defaultUrl: string): string {
  return checkEndpoint(readVariable(environment, ...names) ?? defaultUrl, names.join(' or '))
}

/** Requires an HTTPS URL, or HTTP on loopback, and returns it without a final slash. */
export function checkEndpoint(text: string, source: string): string {
  const url = URL.canParse(text) ? new URL(text) : undefined
  if (url?.protocol === 'https:' || (url?.protocol === 'http:' && LOOPBACK.test(url.hostname)))
    return `${url.origin}${url.pathname}`.replace(/\/+$/, '')
  throw new ShoalError('invalid-argument', 'provider-endpoint', `${source} must be an https:// URL: correct it`)
}
