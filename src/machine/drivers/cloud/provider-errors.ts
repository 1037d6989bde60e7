import { hasCode, ShoalError } from '../../../base/errors.ts'

/** `busy` is retried. */
export type Reason = 'credentials' | 'quota' | 'missing' | 'exists' | 'busy' | 'refused'

/** An error in the provider's words. */
export interface Refusal {
  readonly code?: string
  readonly message?: string
  /** Absent: the HTTP status decides. */
  readonly reason?: Reason
}

export function reasonOfStatus(status: number): Reason {
  if (status === 429 || status >= 500) return 'busy'
  if (status === 401 || status === 403) return 'credentials'
  if (status === 404) return 'missing'
  return status === 409 ? 'exists' : 'refused'
}

/** The reason of the first pattern that matches. */
export function reasonOf(text: string, patterns: readonly (readonly [RegExp, Reason])[]): Reason | undefined {
  return patterns.find(([pattern]) => pattern.test(text))?.[1]
}

export function providerError(title: string, reason: Reason, said: string, variables: string): ShoalError {
  switch (reason) {
    case 'credentials': {
      const message = `${title} refused the credentials (${said}): check ${variables}, and their write permissions`
      return new ShoalError('unauthenticated', 'provider-credentials', message)
    }
    case 'quota': {
      const remedy = `remove machines, choose another --size or --region, or ask ${title} for a higher limit`
      return new ShoalError('resource-exhausted', 'provider-quota', `${title} has no quota left (${said}): ${remedy}`)
    }
    case 'missing':
      return new ShoalError('not-found', 'provider-not-found', `${title} did not find a resource (${said})`)
    case 'exists':
      return new ShoalError('already-exists', 'provider-conflict', `${title} reports a conflict (${said})`)
    case 'busy': {
      const message = `${title} is not available (${said}): check the network, then run the same command again`
      return new ShoalError('unavailable', 'provider-unavailable', message)
    }
    case 'refused':
      return new ShoalError('failed-precondition', 'provider-refused', `${title} refused the request (${said})`)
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

export async function unlessExists(request: Promise<unknown>): Promise<void> {
  try {
    await request
  } catch (error) {
    if (!hasCode(error, 'provider-conflict')) throw error
  }
}
