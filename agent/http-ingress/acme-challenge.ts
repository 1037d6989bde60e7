import type { IngressState } from './ingress-state.ts'

/** Any node answers for any order: the answer to an HTTP-01 challenge only depends on the key of the account. */
export function challengeRules({ acmeThumbprint: thumbprint }: IngressState): readonly string[] {
  if (thumbprint === '') return []
  const answer = `'%[path,field(4,/)].${thumbprint}'`
  const isChallenge = String.raw`{ path -m reg '^/\.well-known/acme-challenge/[A-Za-z0-9_-]+$' }`
  return [`http-request return status 200 content-type text/plain lf-string ${answer} if ${isChallenge}`]
}
