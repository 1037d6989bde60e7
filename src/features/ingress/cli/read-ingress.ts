import { wildcardOver } from '../../../api/swarm/http/certificate-names.ts'
import { ShoalError } from '../../../base/errors.ts'
import { closest } from '../../../base/text/closest.ts'
import type { CliContext } from '../../../cli/cli-context.ts'
import { NeedsShoalError } from '../../../client/api-client.ts'
import { routesOfHost, type IngressStatus } from '../model.ts'
import { isShoalServer } from '../../../cli/stack/stack-services.ts'

/**
 * Fetches the ingress status.
 * @param connect also have a node connect to the tasks, to find closed ports
 * @throws ShoalError `not-supported` for Docker's managers
 */
export async function fetchIngressStatus(context: CliContext, connect = false): Promise<IngressStatus> {
  if (!(await isShoalServer(context))) throw new NeedsShoalError('only Shoal managers have an HTTP ingress')
  return context.api().get('/shoal/ingress', { connect })
}

/** Narrows the ingress status to one host name: its exact routes, or else those of a matching wildcard. */
export function filterByHost(ingress: IngressStatus, host: string): IngressStatus {
  const found = routesOfHost(ingress.Routes, host)
  const served = found[0]?.Host
  const own = ingress.Certificates.filter(({ Host }) => Host === served)
  const shared = ingress.Certificates.filter(({ Host }) => Host === wildcardOver(served ?? ''))
  return {
    ...ingress,
    Routes: found,
    Certificates: own.length > 0 ? own : shared,
    // If the host has no route, keep problems about invalid labels, which may have been meant for this host.
    Problems: ingress.Problems.filter(({ Hosts, Service }) =>
      Hosts === undefined
        ? Service === undefined || served === undefined
        : Hosts.includes(served ?? host.toLowerCase()),
    ),
  }
}

export function unknownHostError({ Routes }: IngressStatus, host: string): ShoalError {
  const near = closest(
    host,
    Routes.map(({ Host }) => Host),
  )
  const hint = near === undefined ? '' : `; did you mean ${near}?`
  return new ShoalError('not-found', 'no-such-object', `no service has the host name ${host}${hint}`)
}
