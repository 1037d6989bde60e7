import { ShoalError } from '../../../../src/base/errors.ts'

/** Undefined when the client does not have what it was asked for, or does not know the method. */
export async function unlessMissing<T>(response: Promise<T>): Promise<T | undefined> {
  try {
    return await response
  } catch (error) {
    if (error instanceof ShoalError && ['not-found', 'not-implemented'].includes(error.kind)) return undefined
    throw error
  }
}
