/** Validation of the settings for tokens, trusts and single sign-on. Invalid values throw `bad-access-setting`. */
import { STACK_PATTERN, type StackScope } from '../../../api/swarm/stack-scope.ts'
import { ShoalError } from '../../../base/errors.ts'

const STACKS_PER_SCOPE_MAX = 50
const NAME_PATTERN = /^[a-zA-Z0-9][a-zA-Z0-9_.-]{0,63}$/

export function validateName(name = ''): string {
  if (NAME_PATTERN.test(name)) return name
  throw badSetting('the name must be 1 to 64 letters, digits or _.-, such as ci')
}

export function validateStacks(stacks: readonly string[] = []): StackScope {
  const wrong = stacks.find(pattern => !STACK_PATTERN.test(pattern))
  if (wrong !== undefined)
    throw badSetting(`"${wrong}" is not the name of a stack; only its end may be *, as in 'shop-*'`)
  if (stacks.length === 0 || stacks.length > STACKS_PER_SCOPE_MAX)
    throw badSetting(`name 1 to ${STACKS_PER_SCOPE_MAX} stacks`)
  return [...new Set(stacks)]
}

/** Checks a lifetime given in seconds, and returns it in milliseconds. */
export function toValidLifetimeMs(seconds: number | undefined, daysMax: number): number {
  if (seconds !== undefined && seconds >= 1 && seconds <= daysMax * 86_400) return seconds * 1000
  throw badSetting(`it must last between one second and ${daysMax === 1 ? '24 hours' : `${daysMax} days`}`)
}

/** Checks an issuer URL. Also accepts the URL of the discovery document, which providers' consoles often show. */
export function validateIssuer(given = ''): string {
  const text = given.trim().replace(/\/\.well-known\/openid-configuration$/, '')
  if (/^https:\/\/[^\s?#@]+$/.test(text) && URL.canParse(text)) return text
  throw badSetting('the issuer must be an https:// address, such as https://token.actions.githubusercontent.com')
}

export function badSetting(message: string): ShoalError {
  return new ShoalError('invalid-argument', 'bad-access-setting', message)
}

export function notFound(what: string, name: string): ShoalError {
  return new ShoalError('not-found', 'no-such-access', `there is no ${what} ${name}; "shoal ${what} ls" lists them`)
}
