import { ShoalError } from './errors.ts'

export interface SecurePostRequest {
  readonly url: string
  readonly body: string
  /** Trusted roots for the server's certificate, PEM. */
  readonly trustedPem: string
}

/**
 * Posts JSON to a server outside the cluster, with this node's client certificate. Rejects with a ShoalError of kind
 * unavailable on a timeout, or when the server's certificate is not from one of the trusted roots.
 */
export type SecurePost = (request: SecurePostRequest) => Promise<{ readonly status: number; readonly body: string }>

/** For processes without network access, and tests. */
export const unreachablePost: SecurePost = async ({ url }) => {
  throw new ShoalError('unavailable', 'post-failed', `${url} cannot be reached from here`)
}
