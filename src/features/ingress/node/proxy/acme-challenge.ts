import { isWildcard } from '../../../../api/swarm/http/certificate-names.ts'
import type { IngressState } from './ingress-state.ts'
import { lines, type SharedParts } from './shared-parts.ts'

/** Who answers the HTTP-01 challenges of a host: `ingress` or `task`. */
const MAP = 'acme.map'

/**
 * Any node answers for any order: the answer to an HTTP-01 challenge only depends on the key of the account. Tasks
 * that order their own certificates, such as mail servers, get the challenges of hosts without `tls=auto`. For unknown
 * hosts the ingress answers, since an order may be faster than the node's table.
 */
export function challengeRules(
  { acmeThumbprint: thumbprint, backends }: IngressState,
  parts: SharedParts,
): readonly string[] {
  if (thumbprint === '') return []
  const owners = new Map<string, string>()
  for (const { host, tls } of backends.map(({ route }) => route))
    if (tls === 'auto' && !isWildcard(host)) owners.set(host, 'ingress')
    else if (!owners.has(host)) owners.set(host, 'task')
  parts.files.set(MAP, lines([...owners].map(entry => entry.join(' ')).sort()))
  const answer = `'%[path,field(4,/)].${thumbprint}'`
  const isChallenge = String.raw`{ path -m reg '^/\.well-known/acme-challenge/[A-Za-z0-9_-]+$' }`
  const isOfTask = '{ var(req.acme) -m str task }'
  const host = 'req.hdr(host),host_only,lower,rtrim(.)'
  const owner = `map_str(${parts.folder}/${MAP})`
  return [
    `http-request set-var(req.acme) ${host},regsub(^[^.]+,*),${owner} if ${isChallenge}`,
    `http-request set-var(req.acme) ${host},${owner} if ${isChallenge}`,
    `http-request return status 200 content-type text/plain lf-string ${answer} if ${isChallenge} !${isOfTask}`,
  ]
}
