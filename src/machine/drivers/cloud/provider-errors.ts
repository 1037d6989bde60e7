import { hasCode, ShoalError } from '../../../base/errors.ts'

/** `busy` is retried. `quota` is the account's limit, `capacity` the provider's. */
export type Reason = 'credentials' | 'quota' | 'capacity' | 'missing' | 'exists' | 'busy' | 'refused'

/** A provider's error response. */
export interface Refusal {
  readonly code?: string
  readonly message?: string
  /** Absent: the HTTP status decides. */
  readonly reason?: Reason
  /** For the reason `busy`: the minimum delay before a retry. */
  readonly waitMs?: number | undefined
  /** For the reason `refused`: what the user can do. */
  readonly remedy?: string | undefined
}

export function reasonOfStatus(status: number): Reason {
  if (status === 429 || status >= 500) return 'busy'
  if (status === 401 || status === 403) return 'credentials'
  if (status === 404) return 'missing'
  return status === 409 ? 'exists' : 'refused'
}

export function reasonOf(text: string, patterns: readonly (readonly [RegExp, Reason])[]): Reason | undefined {
  return patterns.find(([pattern]) => pattern.test(text))?.[1]
}

export function providerError(
  { title, variables }: { readonly title: string; readonly variables: string },
  { reason = 'refused', remedy }: Refusal,
  detail: string,
): ShoalError {
  switch (reason) {
    case 'credentials': {
      const message = `${title} refused the credentials (${detail}): check ${variables}, and their write permissions`
      return new ShoalError('unauthenticated', 'provider-credentials', message)
    }
    case 'quota': {
      const message = `${title} has no quota left (${detail}): remove machines, or ask for a higher limit`
      return new ShoalError('resource-exhausted', 'provider-quota', message)
    }
    case 'capacity':
      return new ShoalError(
        'resource-exhausted',
        'provider-capacity',
        `${title} cannot provide this size now (${detail})`,
      )
    case 'missing':
      return new ShoalError('not-found', 'provider-not-found', `${title} did not find a resource (${detail})`)
    case 'exists':
      return new ShoalError('already-exists', 'provider-conflict', `${title} reports a conflict (${detail})`)
    case 'busy': {
      const message = `${title} is not available (${detail}): check the network, then run the same command again`
      return new ShoalError('unavailable', 'provider-unavailable', message)
    }
    case 'refused': {
      const message = `${title} refused the request (${detail})${remedy === undefined ? '' : `: ${remedy}`}`
      return new ShoalError('failed-precondition', 'provider-refused', message)
    }
  }
}

export function nameTaken(title: string, name: string): ShoalError {
  const message = `${title} has a resource "${name}" that Shoal did not create: choose another name, or rename it`
  return new ShoalError('already-exists', 'provider-name-taken', message)
}

/** Undefined instead of the error for a resource that does not exist. */
export async function unlessMissing<T>(request: Promise<T>): Promise<T | undefined> {
  try {
    return await request
  } catch (error) {
    if (hasCode(error, 'provider-not-found')) return undefined
    throw error
  }
}

/** Returns undefined if permission is denied. For optional checks: such credentials may still create machines. */
export async function unlessForbidden<T>(request: Promise<T>): Promise<T | undefined> {
  try {
    return await request
  } catch (error) {
    if (hasCode(error, 'provider-credentials')) return undefined
    throw error
  }
}

export async function unlessExists(request: Promise<unknown>): Promise<void> {
  try {
    await request
  } catch (error) {
    if (!hasCode(error, 'provider-conflict')) throw error
  }
}
